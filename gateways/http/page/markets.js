// The prices and phases of all instruments, and the panel that lists them.

import { cells, find, make, requestRedraw, Rows, write } from "./dom.js";
import { grouped, humanized, moveOf } from "./format.js";
import { pause } from "./gateway.js";

const POLL_MS = 2_000;
const POLL_MS_PER_INSTRUMENT = 2;
const ROWS_MAX = 200;

/** Polls the tickers, and redraws `views`. There are no tickers while market data is unavailable. */
export class Tickers {
  constructor(gateway) {
    this.views = [];
    this.bySymbol = new Map();
    this.#poll(gateway);
  }

  async #poll(gateway) {
    for (;;) {
      const tickers = await gateway.get("tickers").catch(() => []);
      this.bySymbol = new Map(tickers.map((ticker) => [ticker.instrument, ticker]));
      this.views.forEach(requestRedraw);
      await pause(POLL_MS + POLL_MS_PER_INSTRUMENT * tickers.length);
    }
  }
}

/** The panel that lists the instruments. Clicking a row selects its instrument in `selector`. */
export class Markets {
  constructor(tickers, selector) {
    this.tickers = tickers;
    this.selector = selector;
    this.search = find("#markets input");
    this.search.oninput = () => requestRedraw(this);
    this.rows = new Rows(
      find("#markets tbody"),
      (ticker) => ticker.instrument,
      (row, ticker) => this.#fill(row, ticker),
    );
  }

  #fill(row, { instrument, open, last, phase = "continuous" }) {
    if (!row.cells.length) {
      cells(row, ["", ""], ["", "numeric"], ["", ""]);
      row.cells[0].append(make("button", "", instrument));
      row.title = instrument;
      row.onclick = () => {
        if (this.selector.value === instrument) return;
        this.selector.value = instrument;
        this.selector.onchange();
      };
    }
    const [, price, day] = row.cells;
    const isOpen = phase === "continuous";
    row.ariaCurrent = this.selector.value === instrument ? "true" : null;
    write(price, last ? grouped(last) : "–");
    write(day, isOpen ? moveOf({ open, last }) : humanized(phase.replace(/.*_auction/, "auction")));
    day.className = `numeric ${isOpen ? (last - open < 0 ? "loss" : "gain") : "problem"}`;
  }

  draw() {
    const wanted = this.search.value.trim().toLowerCase();
    const symbols = [...this.selector.options].map(({ value }) => value);
    const found = symbols.filter((symbol) => symbol.toLowerCase().includes(wanted));
    const shown = found.slice(0, ROWS_MAX);
    this.rows.show(shown.map((instrument) => ({ instrument, ...this.tickers.bySymbol.get(instrument) })));
    const more = found.length > ROWS_MAX ? `Search to see the other ${grouped(found.length - ROWS_MAX)}` : "";
    write(find("#markets .empty"), found.length ? more : "No match");
  }
}
