// The plots that a person has pinned. The address holds them all, so a bookmark keeps them.
import {button, card, type Child, empty, go, link, make, notify, queryText, remember, remembered,
        route, type View} from "../dom";
import {Plot, readSpec, specQuery} from "../plot";
import {nameOf} from "../topics";

const pinsMax = 24;
// Each is the query of a plot. The browser remembers them when the person changes them.
const saved = (): string[] => remembered("rubus.overview").split(" ").filter(Boolean);
let current = saved();
addEventListener("storage", ({key}) => {  // from another tab
  if (key === "rubus.overview") current = saved();
});

const address = (pins: string[]): string => route(["overview"], {plot: pins});
const save = (pins: string[]): void => remember("rubus.overview", (current = pins).join(" "));

export function pin(query: string): void {
  if (current.length >= pinsMax) throw new Error(`The overview holds at most ${pinsMax} plots.`);
  save([...new Set([...current, query])]);
  notify("Pinned to the overview.");
}

function pinned(pins: string[], at: number, signal: AbortSignal): HTMLElement {
  const spec = readSpec(new URLSearchParams(pins[at]));
  const plot = new Plot(spec, {signal, onChange: fresh => {
    pins[at] = queryText(specQuery(fresh));
    save(pins);
    history.pushState(null, "", address(pins));
  }});
  const unpin = (): void => {
    pins.splice(at, 1);
    save(pins);
    go(address(pins));
  };
  return card([...new Set(spec.series.map(each => nameOf(each.subject)))].join(", "),
    [make("div", "row", button("Open", () => go(route(["live"], specQuery(plot.shownSpec)))),
          button("Unpin", unpin))], plot.element);
}

export function overviewView({parameters, signal}: View): Child {
  if (parameters.has("plot")) {
    current = parameters.getAll("plot").slice(0, pinsMax)
      .map(each => queryText(specQuery(readSpec(new URLSearchParams(each)))));
  }
  const pins = current;
  history.replaceState(null, "", address(pins));
  return pins.length > 0
    ? make("div", "pins", ...pins.map((_, at) => pinned(pins, at, signal)))
    : card("Overview", [], empty("No plots yet. Choose a sensor under ", link("Live", ["live"]),
        " and pin its plot. This page's address then keeps it."));
}
