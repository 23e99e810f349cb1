// Connects with the person's own credentials. They stay in this page's memory, or on request in
// the tab's session storage.
import type {NatsConnection} from "@nats-io/nats-core";
import {bus, connect, connectionEvents, type Login, observer, onServerError} from "./bus";
import {byId, card, errorText, field, fill, form, go, make, remember, remembered,
        submit} from "./dom";
import {guessNaming} from "./topics";

const lost = new WeakSet<NatsConnection>();

const keepLogin = (text: string): void => remember("rubus.login", text, () => sessionStorage);

function showState(text: string, looks: string): void {
  fill(byId("pill"), text).className = `pill ${looks}`;
}

function showServer(connection: NatsConnection, user: string): void {
  showState("Connected", "good");
  fill(byId("name"), connection.info?.server_name ?? "Rubus");
  fill(byId("about"), user ? `Console, logged in as ${user}` : "Console");
}

async function follow(connection: NatsConnection, user: string): Promise<void> {
  for await (const status of connection.status()) {
    if (status.type === "error") onServerError(status.error);
    if (status.type !== "disconnect" && status.type !== "reconnect") continue;
    if (status.type === "disconnect") {
      lost.add(connection);
      showState("Reconnecting", "bad");
    } else {
      lost.delete(connection);
      if (lost.has(bus()) || lost.has(observer())) continue;
      showServer(bus(), user);
    }
    connectionEvents.dispatchEvent(new Event(status.type));
  }
  if (connection === bus() || connection === observer()) go();  // the login is no longer valid
}

async function logIn(login: Login): Promise<void> {
  await connect(login);
  showServer(bus(), login.user ?? "");
  for (const each of [bus(), observer()]) void follow(each, login.user ?? "");
  await guessNaming();
}

function showLoggedIn(): void {
  fill(byId("login"), "Log out").onclick = () => {
    keepLogin("");
    location.reload();
  };
  byId("dashboard").setAttribute("target", "_blank");
}

// With the login that this tab has kept, or else without credentials.
export async function resumeLogin(): Promise<void> {
  const kept = remembered("rubus.login", () => sessionStorage);
  await logIn(JSON.parse(kept || "{}") as Login);
  if (kept) showLoggedIn();
}

// A browser does not tell a page why its WebSocket failed.
const unreachable = "the server refused the connection, and its log says why. A proxy must pass " +
  "WebSocket upgrades, and the Host header with its port.";

export function loginView(): HTMLElement {
  const input = (name: string, type: string, autocomplete: AutoFill): HTMLInputElement =>
    make("input", {name, type, autocomplete});
  const user = input("user", "text", "username");
  const password = input("password", "password", "current-password");
  const token = input("token", "password", "off");
  const file = input("file", "file", "off");
  const inbox = make("input", {name: "inbox", placeholder: "default: _INBOX"});
  const keep = make("input", {name: "keep", type: "checkbox"});
  const send = async (): Promise<void> => {
    const secret = (await file.files?.[0]?.text())?.trim();
    file.value = "";  // or a wrong file would spoil every later attempt
    const given = {user: user.value, pass: password.value, token: token.value, secret,
                   inboxPrefix: inbox.value};
    const login = Object.fromEntries(Object.entries(given).filter(([, value]) => value));
    await logIn(login)
      .catch(error => { throw new Error(`Login failed: ${errorText(error) || unreachable}`); });
    keepLogin(keep.checked ? JSON.stringify(login) : "");
    showLoggedIn();
    go(location.hash === "#/login" ? "#/live" : location.hash);
  };
  return card("Log in", [], make("p", "soft",
    "The console is an ordinary client. It sees and does only what your user may."),
    form("", send, make("div", "fields", field("User", user), field("Password", password),
      field("Or a token", token), field("Or a .creds or nkey seed file", file),
      field("Inbox prefix, if your user needs one", inbox)),
      make("label", "check", keep, "Stay logged in when this tab reloads"), submit("Log in")));
}

export const showLoggedOut = (): void => showState("Not connected", "warn");
