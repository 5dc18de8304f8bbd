// The instrument selector, which follows new listings, amendments, renames and delistings.

import { find, make } from "./dom.js";
import { pause } from "./gateway.js";

const STORED_SYMBOL = "instrument";
const POLL_MS = 10_000;
const RETRY_MS = 2_000;
// The gateway's list may lag its market data by about a second.
const CATCH_UP_MS = 250;
const CATCH_UP_TRIES = 8;

/** Returns the instruments, waiting until the venue is reachable and lists at least one. */
export async function instruments(gateway) {
  for (;;) {
    const listed = await gateway.get("instruments").catch(() => []);
    if (listed.length) return listed;
    await pause(RETRY_MS);
  }
}

/** Keeps the options of `selector` current. */
export class InstrumentSelector {
  #known = "";
  /** Set from when the selected instrument loses its symbol until the next selection. */
  #retirement = null;

  /** `onSelect` gets each selected instrument, and `warn` a text. `onRefresh` gets the list at each refresh. */
  constructor(gateway, selector, { onSelect, onRefresh, warn }) {
    Object.assign(this, { gateway, selector, onRefresh, warn });
    selector.onchange = () => {
      this.#retirement = null;
      sessionStorage.setItem(STORED_SYMBOL, selector.value);
      onSelect(selector.selectedOptions[0].instrument);
    };
  }

  /** Shows `listed`, and then each change, for as long as the page is open. */
  async poll(listed) {
    for (let current = listed; ; current = await instruments(this.gateway)) {
      if (JSON.stringify(current) !== this.#known) this.#show(current);
      else this.onRefresh(current); // an equal list may hide a delisting whose symbol was taken
      await pause(POLL_MS);
    }
  }

  /** Follows the selected instrument to the symbol `renamedTo`. Without one, selects another instrument. */
  async retire(symbol, renamedTo) {
    const retirement = { renamedTo };
    this.#retirement = retirement;
    for (let tries = 1; this.#retirement === retirement; tries++) {
      const listed = await instruments(this.gateway);
      const has = (wanted) => listed.some((instrument) => instrument.symbol === wanted);
      if ((renamedTo ? has(renamedTo) : !has(symbol)) || tries === CATCH_UP_TRIES) this.#show(listed);
      else await pause(CATCH_UP_MS);
    }
  }

  /** Fills the selector. If the selected instrument is gone or has new terms, the panels start over. */
  #show(listed) {
    const { selector } = this;
    const [previous, retirement] = [selector.selectedOptions[0]?.instrument, this.#retirement];
    const option = (instrument) =>
      Object.assign(make("option", "", instrument.symbol), { instrument, value: instrument.symbol });
    this.#known = JSON.stringify(listed);
    selector.replaceChildren(...listed.map(option));
    find("#symbols").replaceChildren(...listed.map(option));
    const wanted = retirement?.renamedTo ?? sessionStorage.getItem(STORED_SYMBOL);
    const selected = listed.find(({ symbol }) => symbol === wanted) ?? listed[0];
    selector.value = selected.symbol;
    if (retirement || JSON.stringify(selected) !== JSON.stringify(previous)) selector.onchange();
    if (selected.symbol === retirement?.renamedTo) this.warn(`${previous.symbol} was renamed to ${selected.symbol}.`);
    else if (retirement || (previous && previous.symbol !== selected.symbol)) {
      const name = previous.symbol === selected.symbol ? "a new instrument with that symbol" : selected.symbol;
      this.warn(`${previous.symbol} was renamed or delisted. This order is for ${name}.`);
    }
    this.onRefresh(listed);
  }
}
