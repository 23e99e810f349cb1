#include "engine/accounts/service_responses.h"

#include <algorithm>
#include <optional>

#include "engine/accounts/account_imports.h"
#include "engine/accounts/accounts.h"
#include "engine/accounts/service_step.h"
#include "engine/accounts/trace_responses.h"
#include "engine/base/ensure.h"
#include "engine/base/random.h"
#include "engine/delivery.h"
#include "engine/routing/origin_rules.h"

namespace rubus {

namespace {

constexpr std::size_t prefix_digits = 6;
constexpr std::size_t key_digits = 10;
constexpr std::string_view account_name_digits = "0123456789abcdef";
constexpr std::uint64_t keys = 839'299'365'868'340'224U;  // 62 to the power of key_digits

void append_digits(std::string& text, std::uint64_t number, std::size_t count) {
  for (std::size_t at = 0; at < count; ++at) {
    text.push_back(token_letters[number % token_letters.size()]);
    number /= token_letters.size();
  }
}

std::optional<std::uint64_t> number_of(std::string_view text) {
  text = text.substr(0, text.find('.'));
  if (text.size() != key_digits) {
    return std::nullopt;
  }
  std::uint64_t number = 0;
  for (std::size_t at = text.size(); at > 0; --at) {
    const std::size_t digit = token_letters.find(text[at - 1]);
    if (digit == std::string_view::npos) {
      return std::nullopt;
    }
    number = number * token_letters.size() + digit;
  }
  return number;
}

bool is_acknowledgement(std::string_view reply) { return reply.substr(0, 8) == "$JS.ACK."; }

}  // namespace

ServiceResponses::ServiceResponses(Accounts& accounts, Account& exporter)
    : accounts_(accounts),
      exporter_(exporter),
      service_{ServiceKind::import_response, &exporter, 0},
      prefix_("_R_."),
      memory_(accounts.step.memory, MemoryUse::replies) {
  append_digits(prefix_, accounts.step.service_replies.next(), prefix_digits);
  prefix_.append(".");
  subscription_ = Subscription::create_for_service(&service_, prefix_ + ">");
  exporter_.insert(subscription_);
}

// The index it stands in goes with the account.
ServiceResponses::~ServiceResponses() { Subscription::destroy(subscription_); }

ServiceResponses::Key ServiceResponses::fresh_key() {
  Key key = accounts_.step.service_replies.below(keys);
  while (pending_.find(key) != nullptr) {
    key = accounts_.step.service_replies.below(keys);
  }
  return key;
}

std::string ServiceResponses::subject_of(Key key) const {
  std::string subject = prefix_;
  append_digits(subject, key, key_digits);
  return subject;
}

std::string ServiceResponses::subject_naming_requester(Key key) const {
  const Response* const response = pending_.find(key);
  ensure(response != nullptr, "the response is expected");
  std::string subject = subject_of(key).append(".");
  for (const char byte : response->importer->name()) {
    subject.push_back(account_name_digits[static_cast<unsigned char>(byte) / 16U]);
    subject.push_back(account_name_digits[static_cast<unsigned char>(byte) % 16U]);
  }
  return subject.append(".").append(response->reply());
}

std::pair<const Account*, std::string_view> ServiceResponses::requester_named_in(
    Accounts& accounts, std::string_view subject) {
  constexpr std::size_t begin = std::string_view("_R_.").size() + prefix_digits + key_digits + 2;
  const std::size_t end = subject.find('.', begin);
  if (end == std::string_view::npos) {
    return {};
  }
  std::string name;
  for (std::size_t at = begin; at + 1 < end; at += 2) {
    name.push_back(static_cast<char>(account_name_digits.find(subject[at]) * 16 +
                                     account_name_digits.find(subject[at + 1])));
  }
  return {accounts.find(name), subject.substr(end + 1)};
}

ServiceResponses::Key ServiceResponses::expect(Account& importer, std::string_view request,
                                               std::string_view reply, bool is_reply_restricted,
                                               std::shared_ptr<const ResponseTerms> terms,
                                               std::int64_t answers) {
  const Instant deadline = accounts_.step.now + terms->threshold;
  std::string subjects;
  subjects.reserve(request.size() + reply.size());
  subjects.append(request).append(reply);
  Response response{&importer,
                    std::move(subjects),
                    std::move(terms),
                    deadline,
                    deadline,
                    std::max<std::int64_t>(answers, 1),
                    static_cast<std::uint32_t>(request.size()),
                    is_reply_restricted};
  const std::size_t units = response.units();
  while (units_ + units > units_max ||
         (units_ > units_min && !accounts_.step.memory.admits_reply(memory_.bytes()))) {
    forget_oldest();
  }
  const Key key = fresh_key();
  list(key, response);
  pending_.insert(key, std::move(response));
  units_ += units;
  memory_.set(units_ * unit_bytes);
  return key;
}

ServiceResponses::Share& ServiceResponses::share_of(const Response& response) {
  return shares_[{response.importer->name(), response.answers_due == 0, response.terms->threshold}];
}

void ServiceResponses::list(Key key, const Response& response) {
  Share& share = share_of(response);
  share.expiries.insert({response.listed, key});
  share.units += response.units();
  arm(share);
}

void ServiceResponses::unlist(Key key, const Response& response) {
  Share& share = share_of(response);
  const std::size_t erased = share.expiries.erase({response.listed, key});
  ensure(erased == 1, "a response is in the share of its importer");
  share.units -= response.units();
}

// Any status but a heartbeat ends a pull request.
void ServiceResponses::count_answer(Key key, Response& response, const PublishCommand& answer) {
  const std::string_view headers = answer.body.substr(0, answer.header_size);
  if (response.answers_due == 0 || headers.starts_with("NATS/1.0 100")) {
    return;
  }
  if (response.answers_due > 1 && !headers.starts_with("NATS/1.0 ")) {
    --response.answers_due;
    return;
  }
  unlist(key, response);
  response.answers_due = 0;
  list(key, response);
}

void ServiceResponses::forget_oldest() {
  std::size_t most_units = 0;
  Key oldest_of_most = 0;
  for (auto at = shares_.begin(); at != shares_.end();) {
    const ShareKey& owner = at->first;
    std::size_t units = 0;
    Expiry oldest{Instant::never()};  // by the time of its last message
    for (; at != shares_.end() && at->first.importer == owner.importer &&
           at->first.is_answered == owner.is_answered;
         ++at) {
      Share& share = at->second;
      units += share.units;
      renew_first(share);
      if (!share.expiries.empty()) {
        const Expiry first = *share.expiries.begin();
        oldest = std::min(oldest, {first.deadline - at->first.threshold, first.key});
      }
    }
    if (units > most_units) {
      most_units = units;
      oldest_of_most = oldest.key;
    }
  }
  ensure(most_units > 0, "units belong to responses");
  forget(oldest_of_most);
}

void ServiceResponses::renew_first(Share& share) {
  while (!share.expiries.empty()) {
    const Expiry first = *share.expiries.begin();
    Response* const found = pending_.find(first.key);
    ensure(found != nullptr, "an expiry entry has its response");
    if (found->deadline <= first.deadline) {
      return;
    }
    // A stream that went on meanwhile.
    share.expiries.erase(share.expiries.begin());
    found->listed = found->deadline;
    share.expiries.insert({found->listed, first.key});
  }
}

void ServiceResponses::forget(Key key) {
  const Response* const found = pending_.find(key);
  if (found == nullptr) {
    return;
  }
  unlist(key, *found);
  units_ -= found->units();
  memory_.set(units_ * unit_bytes);
  pending_.erase(key);
}

void ServiceResponses::forget_unasked(const Account& changed) {
  std::vector<Key> unasked;
  for (const auto& [owner, share] : shares_) {
    if (&changed != &exporter_ && owner.importer != changed.name()) {
      continue;
    }
    for (const Expiry& each : share.expiries) {
      const Response* const found = pending_.find(each.key);
      ensure(found != nullptr, "an expiry entry has its response");
      const Account& client = found->is_reversed ? exporter_ : *found->importer;
      const Account& service = found->is_reversed ? *found->importer : exporter_;
      if (&client == &changed && !changed.imports()->asks(service, found->request())) {
        unasked.push_back(each.key);
      }
    }
  }
  for (const Key key : unasked) {
    forget(key);
  }
}

bool ServiceResponses::on_response(const MessageSource& source, const PublishCommand& publish) {
  const std::optional<Key> key = number_of(publish.subject.substr(prefix_.size()));
  Response* const found = key.has_value() ? pending_.find(*key) : nullptr;
  if (found == nullptr) {
    return false;
  }
  const bool is_empty = publish.total_size == 0 && !is_acknowledgement(publish.reply);
  const bool is_last = found->terms->type == ResponseType::singleton || is_empty;
  const bool is_trace = found->terms->exported == trace_response_name;
  if (!is_trace) {
    found->deadline = accounts_.step.now + found->terms->threshold;
  }
  if (!is_last) {
    count_answer(*key, *found, publish);
  }
  // Copied: carrying it on may bring new requests into this table.
  const Response response = *found;
  if (has_passed(source.via, exporter_, response.terms->exported)) {
    return false;
  }
  RewrittenPublish message(publish);
  message.set_subject(std::string(response.reply()));
  MessageOrigin origin = publish.origin;
  origin.kind = response_origin(origin.kind, response.reply(), response.is_reply_restricted);
  std::optional<Key> further;
  if (is_trace) {
    message.set_reply({});
  } else if (!publish.reply.empty() && !is_acknowledgement(publish.reply)) {
    ServiceResponses& back = response.importer->responses(accounts_);
    further = back.expect(exporter_, response.request(), publish.reply, origin.is_reply_restricted,
                          response.terms);
    back.pending_.find(*further)->is_reversed = !response.is_reversed;
    origin.is_reply_restricted = false;
    message.set_reply(back.subject_of(*further));
  }
  message.set_origin(origin);
  ServiceStep step;
  step.before = source.via;
  step.exporter = &exporter_;
  step.exported = response.terms->exported;
  MessageSource onward = MessageSource::of_engine();
  onward.client = source.client;
  onward.via = &step;
  const bool is_taken = accounts_.delivery.republish(*response.importer, onward, message);
  if (!is_taken && further.has_value()) {
    response.importer->responses(accounts_).forget(*further);
  }
  // A pull outlasts its client's reconnection, and a consumer elsewhere goes on to serve it. The
  // consumer cannot watch a mapped inbox, so that pull ends here.
  if (is_last || (!is_taken && (response.answers_due == 0 ||
                                response.importer->mappings.concerns(response.reply())))) {
    forget(*key);
  }
  return is_taken;
}

std::vector<ServiceResponses::Owed> ServiceResponses::first_owed(std::size_t count) const {
  std::vector<Owed> owed;
  for (const auto& [importer, share] : shares_) {
    for (const Expiry& each : share.expiries) {
      if (owed.size() == count) {
        return owed;
      }
      const Response* const found = pending_.find(each.key);
      ensure(found != nullptr, "an expiry entry has its response");
      owed.push_back({subject_of(each.key), found->importer->name(), found->reply()});
    }
  }
  return owed;
}

std::pair<const Account*, std::string_view> ServiceResponses::requester_of(
    std::string_view subject) const {
  const std::optional<Key> key = number_of(subject.substr(prefix_.size()));
  const Response* const found = key.has_value() ? pending_.find(*key) : nullptr;
  if (found == nullptr) {
    return {};
  }
  return {found->importer, found->reply()};
}

std::optional<ServiceResponses::Owed> ServiceResponses::owed_for(std::string_view subject) const {
  const auto [importer, reply] = requester_of(subject);
  if (importer == nullptr) {
    return std::nullopt;
  }
  return Owed{std::string(subject), importer->name(), reply};
}

void ServiceResponses::count_interest() const { exporter_.count_interest(*subscription_); }

void ServiceResponses::on_timer() {
  armed_ = Instant::never();
  for (auto& [importer, share] : shares_) {
    renew_first(share);
    while (!share.expiries.empty() && share.expiries.begin()->deadline <= accounts_.step.now) {
      forget(share.expiries.begin()->key);
      renew_first(share);
    }
    arm(share);
  }
  erase_if(shares_, [](const auto& each) { return each.second.expiries.empty(); });
}

// One timer serves all accounts; a deadline that moved later is found too early and armed again.
void ServiceResponses::arm(const Share& share) {
  if (!share.expiries.empty() && share.expiries.begin()->deadline < armed_) {
    armed_ = share.expiries.begin()->deadline;
    accounts_.step.timers.arm({armed_, {no_connection_slot, 0}, TimerKind::service});
  }
}

}  // namespace rubus
