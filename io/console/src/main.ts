// Shows the view that the address names.
import {isConnected} from "./bus";
import {button, byId, card, type Child, clearError, errorText, fill, go, make,
        type View} from "./dom";
import {consumerForm, streamForm} from "./forms";
import {loginView, resumeLogin, showLoggedOut} from "./login";
import {bindNaming, blank} from "./topics";
import {bucketList, keysView, objectsView} from "./views/buckets";
import {consumerView} from "./views/consumer";
import {liveView} from "./views/live";
import {overviewView} from "./views/overview";
import {publishView} from "./views/publish";
import {streamList, streamView} from "./views/streams";

type Render = (view: View) => Child | Child[] | Promise<Child | Child[]>;

// By the first part of the path: the tab, and the view.
const routes = new Map<string, [string, Render]>([
  ["live", ["live", liveView]],
  ["overview", ["overview", overviewView]],
  ["streams", ["streams", view => view.path[1] ? streamView(view) : streamList()]],
  ["consumers", ["streams", consumerView]],
  ["edit-stream", ["streams", streamForm]],
  ["edit-consumer", ["streams", consumerForm]],
  ["buckets", ["buckets", bucketList]],
  ["kv", ["buckets", keysView]],
  ["objects", ["buckets", objectsView]],
  ["publish", ["publish", publishView]],
  ["login", ["", loginView]],
]);

let current = new AbortController();
let shown: View | undefined;

function address(): [string[], URLSearchParams] {
  const [text, search] = location.hash.slice(2).split("?");
  return [(text || "live").split("/").map(decodeURIComponent), new URLSearchParams(search)];
}

async function render(signal: AbortSignal): Promise<Child | Child[]> {
  shown = undefined;
  const [path, parameters] = address();
  const [tab, view] = routes.get(path[0]) ?? ["live", liveView];
  for (const each of document.querySelectorAll<HTMLAnchorElement>(".tabs a")) {
    each.ariaCurrent = each.hash === `#/${tab}` ? "page" : null;
  }
  document.title = `${path.at(-1) || "live"} – Rubus console`;
  // They become parts of API subjects, and a link from elsewhere may have chosen them.
  if (path.some(name => blank.test(name) || /[.*>]/.test(name))) {
    throw new Error("The address has an invalid name.");
  }
  if (isConnected()) {
    return view(shown = {path, parameters, query: name => parameters.get(name) ?? "", signal});
  }
  showLoggedOut();
  return loginView();
}

// The same control in the new content, so that a keyboard user keeps their place.
function successor(old: Element, main: HTMLElement): HTMLElement {
  const identity = (each: Element): string =>
    each.getAttribute("name") ?? each.getAttribute("href") ?? each.textContent ?? "";
  return [...main.querySelectorAll<HTMLElement>(old.tagName)]
    .find(each => identity(each) === identity(old)) ?? main;
}

function isFollowed(): boolean {
  try {
    const [path, parameters] = address();
    return String(shown?.path) === String(path) && shown?.follow?.(parameters) === true;
  } catch {
    return false;  // building the view reports what is wrong with the address
  }
}

// go() sends a plain Event to build the current view anew.
async function show(event?: Event): Promise<void> {
  clearError();
  document.querySelector("dialog")?.close();
  if (event instanceof HashChangeEvent && isFollowed()) return;
  current.abort();
  const {signal} = current = new AbortController();
  const main = byId("main");
  main.classList.add("stale");
  const content = await render(signal).catch(error =>
    card("This view cannot be shown", [button("Try again", () => go())],
         make("p", {className: "warning", role: "alert"}, errorText(error))));
  if (signal.aborted) return;
  const focused = main.contains(document.activeElement) && document.activeElement;
  fill(main, ...[content].flat()).classList.remove("stale");
  if (focused) successor(focused, main).focus({preventScroll: true});
}

byId("login").onclick = () => go("#/login");
bindNaming();
void resumeLogin().catch(showLoggedOut).then(() => {
  addEventListener("hashchange", show);
  return show();
});
