// The view of closed orders, past executions and the statement, newest first.

import { markBusted } from "./busts.js";
import { cells, find, make, write } from "./dom.js";
import { amountText, averageText, dateAndTimeOf, grouped, humanized, quantityText, sentence, sideOf } from "./format.js";
import { postingsOf, STATEMENT_COLUMNS } from "./statement.js";

/** Each column is its title, its classes, and a function that returns an entry's text. */
const FIRST_COLUMNS = [
  ["Time", "", (entry) => dateAndTimeOf(entry.end_time ?? entry.time)],
  ["Instrument", "", (entry) => entry.instrument],
  ["Side", "side", sideOf],
  ["Price", "numeric", ({ price }) => (price ? grouped(price) : "market")],
  ["Quantity", "numeric", (entry) => quantityText(entry.quantity)],
];
const LAST_COLUMNS = [
  ["Fee", "numeric funds", ({ fee }) => amountText(fee ?? "")],
  ["Order", "numeric", (entry) => String(entry.order_id ?? entry.id)],
  ["Client order id", "label", (entry) => entry.client_order_id ?? ""],
];
const COLUMNS = {
  orders: [
    ...FIRST_COLUMNS,
    ["Filled", "numeric", (order) => quantityText(order.filled)],
    ["Average", "numeric", ({ average_price: average }) => (average ? averageText(average) : "–")],
    ["Status", "", ({ status, reason }) => (reason ? `${status}: ${humanized(reason)}` : status)],
    ...LAST_COLUMNS,
  ],
  executions: [
    ...FIRST_COLUMNS,
    ["Role", "", ({ busted, liquidity }) => (busted ? "busted" : liquidity)],
    ["Trade", "numeric", (execution) => String(execution.trade_id)],
    ...LAST_COLUMNS,
  ],
  statement: STATEMENT_COLUMNS,
};

/** Returns the local midnight that is `days` after the start of this date; "" without a date. */
function midnight(date, days) {
  const time = new Date(`${date}T00:00`);
  return Number.isNaN(time.setDate(time.getDate() + days)) ? "" : time.toISOString();
}

/** The history view. It searches again whenever it is opened. */
export class History {
  #query = null;
  #kind = "orders";
  #bustedIds = new Set();

  constructor(gateway) {
    this.gateway = gateway;
    this.form = find("#history form");
    this.body = find("#history tbody");
    this.form.onchange = () => this.#search();
    this.form.onsubmit = (event) => {
      event.preventDefault();
      this.#search();
    };
    find("#older").onclick = () => this.#load();
    find("#to-statement").onclick = () => {
      this.form.elements.kind.value = "statement";
    };
    addEventListener("hashchange", () => this.#search());
    this.#search();
  }

  #search() {
    if (find("#history").hidden) return;
    const { kind, side, instrument, since, until } = Object.fromEntries(new FormData(this.form));
    this.#kind = kind in COLUMNS ? kind : "orders";
    find("#history").classList.toggle("statement", kind === "statement");
    const status = kind === "executions" ? "" : kind;
    const times = { since: midnight(since, 0), until: midnight(until, 1) };
    const filters = Object.entries({ status, side, instrument: instrument.trim(), ...times });
    this.#query = new URLSearchParams(kind === "statement" ? [] : filters.filter(([, value]) => value));
    const heading = ([title, classes]) => Object.assign(make("th", classes, title), { scope: "col" });
    find("#history thead tr").replaceChildren(...COLUMNS[this.#kind].map(heading));
    this.body.replaceChildren();
    this.#bustedIds.clear();
    this.#load();
  }

  async #load() {
    const query = this.#query;
    this.#showState("Searching…", false);
    const path = this.#kind === "statement" ? "statement" : `history/${this.#kind}`;
    const page = await this.gateway.get(`${path}?${query}`).catch((problem) => ({ problem }));
    if (query !== this.#query) return;
    if (page.problem) {
      this.#showState(sentence(page.problem.message), query.has("page"), "problem");
      return;
    }
    const entries = page.entries ? postingsOf(page.entries) : markBusted(page[this.#kind], this.#bustedIds);
    for (const entry of entries) {
      const row = this.body.insertRow();
      row.className = entry.busted ? "busted" : (entry.side ?? "");
      row.classList.toggle("continued", Boolean(entry.continues));
      cells(row, ...COLUMNS[this.#kind].map(([, classes, text]) => [text(entry), classes]));
    }
    if (page.next_page) query.set("page", page.next_page);
    if (page.next_page && !entries.length) this.#load();
    else if (page.truncated) this.#showState("The venue no longer keeps older history.", false);
    else this.#showState(this.body.rows.length ? "" : "Nothing found", Boolean(page.next_page));
  }

  #showState(text, hasMore, classes = "hint") {
    write(find("#history-state"), text);
    find("#history-state").className = classes;
    find("#older").hidden = !hasMore;
  }
}
