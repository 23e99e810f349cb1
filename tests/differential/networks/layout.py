"""Generates a network: a hub, its leaf sites, and tenants whose accounts import from each other.

A site is one server or a cluster. Tenants share the servers and nothing else, so each can be
played alone. A tenant has one Plan per round, and a reload leads from one round to the next.
"""

import dataclasses
import random

ROUNDS = 3
TENANTS = 8
ROOTS, TAILS = "abc", "xy"
API = "$JS.API.>"
record = dataclasses.dataclass(frozen=True)


@record
class Site:
    name: str
    size: int
    has_jetstream: bool
    domain: str


@record
class Import:
    """Messages flow from `source` on `pattern` to `target` on `renamed`."""
    site: str
    kind: str
    source: str
    pattern: str
    target: str
    renamed: str


@record
class Mapping:
    site: str
    account: str
    pattern: str
    renamed: str


@record
class Subscriber:
    site: str
    server: int
    account: str
    pattern: str
    role: str  # observer, responder, member (of a queue group) or worker (of a push consumer)
    name: str  # the members of a queue group share it


@record
class Stream:
    site: str
    account: str
    pattern: str
    replicas: int
    republishes: bool

    @property
    def name(self):
        return f"stream {self.site}/{self.account}"

    @property
    def deliver_subject(self):
        return f"push.{self.site}"


@record
class Probe:
    """One published message."""
    site: str
    server: int
    account: str
    subject: str
    is_request: bool


@record
class Plan:
    links: tuple  # (leaf site, account)
    imports: tuple
    mappings: tuple
    subscribers: tuple
    probes: tuple


def generate_sites(rng):
    domains = rng.choice([("hub", "home", "shed"), ("hub", "home", "home"), ("", "home", "")])
    sites = []
    for name, domain in list(zip(("hub", "east", "west"), domains, strict=True))[
            :rng.choice([1, 2, 2, 2, 3, 3, 3, 3])]:
        has_jetstream = rng.random() < 0.75
        sites.append(Site(name, rng.choice([1, 1, 1, 2, 3]), has_jetstream,
                          domain if has_jetstream else ""))
    return sites


class Tenant:
    def __init__(self, seed, number, sites):
        self.rng = rng = random.Random(f"{seed}/{number}")
        self.number, self.sites = number, sites
        # Two linked accounts, one subject and one kind of import often form a cycle across sites.
        self.is_dense = rng.random() < 0.25
        letters = "ABCD"[:2 if self.is_dense else rng.choice([2, 3, 3, 4])]
        self.accounts = [f"{letter}{number}" for letter in letters]
        self.roots = ROOTS[:1 if self.is_dense else rng.choice([2, 3])]
        self.kinds = rng.sample(["stream", "service"], 1 if self.is_dense else 2)
        # A server refuses a cycle of one kind of import, so each site ranks its accounts.
        self.ranks = {site.name: rng.sample(self.accounts, len(self.accounts)) for site in sites}
        self.streams = [
            Stream(site.name, account, rng.choice(self.roots) + ".>", rng.choice([1, site.size]),
                   rng.random() < 0.2)
            for site in sites for account in self.accounts
            if site.has_jetstream and rng.random() < 0.5]
        self.workers = tuple(self.new_workers())
        self.plans = [self.first_plan()]
        while len(self.plans) < ROUNDS:
            self.plans.append(self.changed(self.plans[-1]))

    def stream_at(self, site, account):
        return next((each for each in self.streams
                     if (each.site, each.account) == (site, account)), None)

    def first_plan(self):
        links = tuple((site.name, account) for site in self.sites[1:] for account in self.accounts
                      if self.is_dense or self.rng.random() < 0.75)
        imports = tuple(each for site in self.sites for each in self.new_imports(site))
        return Plan(links, imports, self.new_mappings(), self.new_subscribers("1") + self.workers,
                    self.new_probes())

    def changed(self, plan):
        rng = self.rng
        site = rng.choice(self.sites)
        imports = tuple(each for each in plan.imports if each.site != site.name)
        imports += self.new_imports(site)
        links = set(plan.links)
        if len(self.sites) > 1 and rng.random() < 0.2:
            links ^= {(rng.choice(self.sites[1:]).name, rng.choice(self.accounts))}
        kept = tuple(each for each in plan.subscribers
                     if each.role == "worker" or rng.random() < 0.6)
        return Plan(tuple(sorted(links)), imports if rng.random() < 0.7 else plan.imports,
                    self.new_mappings() if rng.random() < 0.4 else plan.mappings,
                    kept + self.new_subscribers(str(len(self.plans) + 1)), self.new_probes())

    def renaming(self):
        rng = self.rng
        old = rng.choice(self.roots)
        new = old if rng.random() < 0.5 else rng.choice(self.roots)
        if rng.random() < 0.75:
            return f"{old}.>", f"{new}.>"
        return f"{old}.{rng.choice(TAILS)}", f"{new}.{rng.choice(TAILS)}"

    def new_imports(self, site):
        rng, ranks, found = self.rng, self.ranks[site.name], {}
        for _ in range(rng.choice([0, 1, 1, 2, 2, 3])):
            exporter, importer = sorted(rng.sample(ranks, 2), key=ranks.index)
            kind = rng.choice(self.kinds)
            source, target = (exporter, importer) if kind == "stream" else (importer, exporter)
            pattern, renamed = self.renaming()
            found[kind, source, target, pattern[0]] = Import(site.name, kind, source, pattern,
                                                             target, renamed)
        for index, importer in enumerate(ranks):
            owners = [each for each in ranks[:index] if self.stream_at(site.name, each)]
            if owners and not self.stream_at(site.name, importer) and rng.random() < 0.5:
                found[importer] = Import(site.name, "service", importer, API, owners[0], API)
        return tuple(found.values())

    def new_mappings(self):
        drawn = [Mapping(site.name, account, *self.renaming())
                 for site in self.sites for account in self.accounts if self.rng.random() < 0.15]
        return tuple(each for each in drawn if each.pattern != each.renamed)

    def place(self):
        site = self.rng.choice(self.sites)
        return site.name, self.rng.randrange(site.size)

    def new_subscribers(self, round_name):
        rng, found = self.rng, []
        for index in range(rng.randint(2, 3 * len(self.accounts))):
            account, root = rng.choice(self.accounts), rng.choice(self.roots)
            role = rng.choice(["observer", "responder", "member"])
            pattern = rng.choice([">", ">", "*.*", "*.x", "copy.>"] if role == "observer" else
                                 [f"{root}.>", f"{root}.*", f"{root}.{rng.choice(TAILS)}"])
            name = f"{'group' if role == 'member' else role}-{account}-{round_name}.{index}"
            for _ in range(rng.randint(1, 3) if role == "member" else 1):
                found.append(Subscriber(*self.place(), account, pattern, role, name))
        return tuple(dict.fromkeys(found))

    def new_workers(self):
        sizes = {site.name: site.size for site in self.sites}
        for stream in self.streams:
            if self.rng.random() < 0.4:
                yield Subscriber(stream.site, self.rng.randrange(sizes[stream.site]),
                                 stream.account, stream.deliver_subject, "worker",
                                 "worker of " + stream.name)

    def new_probes(self):
        rng = self.rng
        prefixes = sorted({"$JS"} | {f"$JS.{site.domain}" for site in self.sites if site.domain})
        subjects = [f"{root}.{tail}" for root in self.roots for tail in TAILS]
        calls = [f"{prefix}.API.STREAM.INFO.S" for prefix in prefixes]
        return tuple(Probe(site.name, rng.randrange(site.size), account, subject,
                           subject in calls or rng.random() < 0.5)
                     for site in self.sites for account in self.accounts
                     for subject in subjects + calls)

    def accounts_at(self, site, plan):
        """The tenant's part of a site's `accounts` block."""
        accounts = {name: {"users": [{"user": name, "password": name}]} for name in self.accounts}
        for name, account in accounts.items():
            if self.stream_at(site, name):
                account["jetstream"] = "enabled"
            account["exports"] = [{"stream": f"{root}.>"} for root in ROOTS] + [
                {"service": subject, "response_type": "stream"}
                for subject in [API, *(f"{root}.>" for root in ROOTS)]]
        for each in plan.imports:
            if each.site == site:
                exporter, subject, importer, local = (
                    (each.source, each.pattern, each.target, each.renamed) if each.kind == "stream"
                    else (each.target, each.renamed, each.source, each.pattern))
                entry = {each.kind: {"account": exporter, "subject": subject}}
                accounts[importer].setdefault("imports", []).append(
                    entry if local == subject else entry | {"to": local})
        for each in plan.mappings:
            if each.site == site:
                accounts[each.account]["mappings"] = {each.pattern: each.renamed}
        return accounts


class Network:
    def __init__(self, seed, only=None):
        self.seed = seed
        self.sites = generate_sites(random.Random(seed))
        self.tenants = [Tenant(seed, number, self.sites) for number in only or range(TENANTS)]

    def __str__(self):
        return ", ".join(
            f"{site.name} ({site.size}" + (", JetStream" if site.has_jetstream else "")
            + (f" in domain {site.domain})" if site.domain else ")") for site in self.sites)
