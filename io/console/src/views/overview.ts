// The plots that a person has pinned. The address holds them all, so a bookmark keeps them.
import {button, card, type Child, empty, go, link, make, notify, queryText, remember, remembered,
        route, type View} from "../dom";
import {Plot, readSpec, specQuery} from "../plot";
import {nameOf} from "../topics";

const pinsMax = 24;
// Each is the query of a plot. The browser remembers them when the person changes them.
let pins = remembered("rubus.overview").split(" ").filter(Boolean);

const address = (): string => route(["overview"], {plot: pins});
const save = (): void => remember("rubus.overview", pins.join(" "));

export function pin(query: string): void {
  if (pins.length >= pinsMax) throw new Error(`The overview holds at most ${pinsMax} plots.`);
  if (!pins.includes(query)) pins.push(query);
  save();
  notify("Pinned to the overview.");
}

function pinned(query: string, at: number, signal: AbortSignal): HTMLElement {
  const spec = readSpec(new URLSearchParams(query));
  const plot = new Plot(spec, {signal, onChange: fresh => {
    pins[at] = queryText(specQuery(fresh));
    save();
    history.pushState(null, "", address());
  }});
  const unpin = (): void => {
    pins.splice(at, 1);
    save();
    go(address());
  };
  return card([...new Set(spec.series.map(each => nameOf(each.subject)))].join(", "),
    [make("div", "row", button("Open", () => go(route(["live"], specQuery(plot.shownSpec)))),
          button("Unpin", unpin))], plot.element);
}

export function overviewView({parameters, signal}: View): Child {
  if (parameters.has("plot")) {
    pins = parameters.getAll("plot").slice(0, pinsMax)
      .map(each => queryText(specQuery(readSpec(new URLSearchParams(each)))));
  }
  history.replaceState(null, "", address());
  return pins.length > 0
    ? make("div", "pins", ...pins.map((each, at) => pinned(each, at, signal)))
    : card("Overview", [], empty("No plots yet. Choose a sensor under ", link("Live", ["live"]),
        " and pin its plot. This page's address then keeps it."));
}
