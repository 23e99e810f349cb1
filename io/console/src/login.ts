// Connects with the person's own credentials, which stay in this page's memory.
import {type ConnectionOptions, credsAuthenticator, type NatsConnection,
        nkeyAuthenticator} from "@nats-io/nats-core";
import {bus, connect, onServerError} from "./bus";
import {byId, card, errorText, field, fill, form, go, make, submit} from "./dom";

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
    if (status.type === "disconnect") showState("Reconnecting", "bad");
    if (status.type === "reconnect") showServer(connection, user);
    if (status.type === "error") onServerError(status.error);
  }
  if (connection === bus()) go();  // the server no longer accepts the login
}

export async function logIn(login: Partial<ConnectionOptions>): Promise<void> {
  const connection = await connect(login);
  showServer(connection, login.user ?? "");
  void follow(connection, login.user ?? "");
}

// Leaving the page forgets the credentials.
function showLoggedIn(): void {
  fill(byId("login"), "Log out").onclick = () => location.reload();
  byId("dashboard").setAttribute("target", "_blank");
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
  const inbox = make("input", {name: "inbox", placeholder: "_INBOX"});
  const send = async (): Promise<void> => {
    const secret = (await file.files?.[0]?.text())?.trim();
    file.value = "";  // or a wrong file would spoil every later attempt
    const withKey = secret?.includes("-----") ? credsAuthenticator : nkeyAuthenticator;
    const given = {user: user.value, pass: password.value, token: token.value,
                   inboxPrefix: inbox.value,
                   authenticator: secret && withKey(new TextEncoder().encode(secret))};
    await logIn(Object.fromEntries(Object.entries(given).filter(([, value]) => value)))
      .catch(error => { throw new Error(`Login failed: ${errorText(error) || unreachable}`); });
    showLoggedIn();
    go(location.hash === "#/login" ? "#/live" : location.hash);
  };
  return card("Log in", [], make("p", "soft",
    "The console is an ordinary client. It sees and does only what your user may."),
    form("", send, make("div", "fields", field("User", user), field("Password", password),
      field("Or a token", token), field("Or a .creds or nkey seed file", file),
      field("Inbox prefix, if your user needs one", inbox)), submit("Log in")));
}

export const showLoggedOut = (): void => showState("Not connected", "warn");
