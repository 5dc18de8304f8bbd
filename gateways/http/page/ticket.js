// The order ticket.

import { normalized } from "./decimal.js";
import { cells, find, Rows, write } from "./dom.js";
import { amountText, averageText, grouped, quantityText, sentence, stepPrice } from "./format.js";
import { costLines, shortfallText } from "./funds.js";
import { conditions, minimumLines, summary, notionalText } from "./terms.js";

const OPTIONAL_AMOUNTS = ["stop_price", "display_quantity", "minimum_quantity"];
const REJECTED = 409;
const UNKNOWN = "The outcome is unknown. Send the order again unchanged: it is executed only once.";

/** Returns a random idempotency key. Unlike crypto.randomUUID, this also works behind a proxy without TLS. */
const newKey = () => Array.from(crypto.getRandomValues(new Uint32Array(4)), (part) => part.toString(36)).join("-");

/** Describes the result of a new order. */
function describeResult({ id, status, quantity, filled, average_price: average, stop_price: stop, fee }) {
  const terms = `${average ? ` at ${averageText(average)}` : ""}${fee ? ` (fee ${amountText(fee)})` : ""}`;
  const traded = `${quantityText(filled)} of ${quantityText(quantity)} traded${terms}`;
  if (status === "open" && stop && !Number(filled)) return `Order ${id} is open, with the stop ${grouped(stop)}.`;
  if (status === "open")
    return Number(filled) ? `Order ${id}: ${traded}, the rest is in the book.` : `Order ${id} is in the book.`;
  return status === "filled" ? `Order ${id}: ${traded}.` : `Order ${id}: ${traded}, the rest is cancelled.`;
}

/** The form for new orders. */
export class Ticket {
  /** Maps the JSON of each order with an unknown outcome to its idempotency key, which a retry reuses. */
  #unresolved = new Map();

  constructor(gateway, market, funds) {
    this.funds = funds;
    this.costs = new Rows(
      find("#costs tbody"),
      ([label]) => label,
      (row, [label, text, isProblem]) => {
        row.className = isProblem ? "problem" : "";
        cells(row, [label, "hint"], [text, "numeric"]);
      },
    );
    this.gateway = gateway;
    this.market = market;
    this.form = find("#ticket");
    this.fields = this.form.elements;
    this.button = find("button", this.form);
    this.form.oninput = () => this.draw();
    this.form.onsubmit = (event) => {
      event.preventDefault();
      if (!this.button.disabled) this.#send();
    };
    // The browser cannot focus an invalid field inside a collapsed section.
    const more = find("details", this.form);
    more.addEventListener("invalid", () => (more.open = true), true);
    stepBy(this.fields.price, () => market.instrument.tick_size);
    stepBy(this.fields.quantity, () => market.instrument.lot_size);
  }

  /** Resets all but the side: prices and quantities of one instrument mean nothing in another. */
  clear() {
    const side = this.fields.side.value;
    this.form.reset();
    this.fields.side.value = side;
    this.#showResult("");
    this.draw();
  }

  /** Shows a warning in place of the last result. */
  warn(text) {
    this.#showResult(text, true);
  }

  /** Fills in a price that was clicked in the book. */
  choose(price) {
    this.fields.kind.value = "limit";
    this.fields.price.value = price;
    this.draw();
    this.fields.quantity.focus();
  }

  draw() {
    const { side, kind, price, time_in_force: inForce, expire_time: until } = this.fields;
    price.disabled = kind.value === "market";
    until.disabled = until.parentElement.hidden = inForce.value !== "gtd";
    const order = this.#order();
    write(find("#summary"), summary(order));
    write(find("#conditions"), conditions(order));
    const { instrument } = this.market;
    const { levels } = this.market[side.value === "buy" ? "asks" : "bids"];
    write(find("#value"), notionalText(order, levels, instrument.quote));
    const lines = [...minimumLines(order, instrument), ...costLines(order, instrument, levels, this.funds)];
    this.costs.show(lines);
    find("#costs").hidden = !lines.length;
    this.button.className = `main ${side.value}`;
  }

  /** Builds the request body. The button's text comes from the same object, so it shows exactly what is sent. */
  #order() {
    const { fields } = this;
    const order = {
      instrument: this.market.instrument.symbol,
      side: fields.side.value,
      quantity: normalized(fields.quantity.value),
      time_in_force: fields.time_in_force.value,
    };
    if (!fields.price.disabled) order.price = normalized(fields.price.value);
    const expiry = new Date(fields.expire_time.value);
    if (!fields.expire_time.disabled && !Number.isNaN(expiry.getTime())) order.expire_time = expiry.toISOString();
    for (const name of OPTIONAL_AMOUNTS) if (fields[name].value) order[name] = normalized(fields[name].value);
    if (fields.self_trade_prevention.value) order.self_trade_prevention = fields.self_trade_prevention.value;
    if (fields.post_only.checked) order.post_only = true;
    return order;
  }

  async #send() {
    const order = this.#order();
    const { instrument } = this.market;
    const text = JSON.stringify(order);
    const [label, minimum] = minimumLines(order, instrument).find(([, , isProblem]) => isProblem) ?? [];
    if (label && !this.#unresolved.has(text)) return this.warn(`Not sent: the ${label.toLowerCase()} is ${minimum}.`);
    const key = this.#unresolved.get(text) ?? newKey();
    this.button.disabled = true;
    this.#showResult("");
    try {
      const result = await this.gateway.request("POST", "orders", order, { "Idempotency-Key": key });
      this.#unresolved.delete(text);
      // Without a quantity the form cannot be sent, so a stray click or Enter places no second order.
      if (JSON.stringify(this.#order()) === text) this.fields.quantity.value = "";
      this.#showResult(describeResult(result));
    } catch (problem) {
      // A retry that is throttled or cannot reach the venue says nothing about the first attempt, so its key stays.
      if (problem.isOutcomeUnknown) this.#unresolved.set(text, key);
      else if (problem.status === REJECTED) this.#unresolved.delete(text);
      const isShort = problem.code === "insufficient_funds" && instrument.quote;
      const message = isShort ? shortfallText(order, instrument) : sentence(problem.message);
      const reason = problem.isOutcomeUnknown ? "" : message;
      this.#showResult(`${reason} ${this.#unresolved.has(text) ? UNKNOWN : ""}`.trim(), true);
    } finally {
      this.button.disabled = false;
      this.draw();
    }
  }

  #showResult(text, isProblem = false) {
    const output = find("#result");
    output.classList.toggle("problem", isProblem);
    output.textContent = text;
  }
}

/** Makes the arrow keys change `field` by one step of `size()`, or by ten steps with Shift. */
function stepBy(field, size) {
  field.onkeydown = (event) => {
    const direction = { ArrowUp: 1, ArrowDown: -1 }[event.key];
    if (!direction) return;
    event.preventDefault();
    field.value = stepPrice(field.value, size(), direction * (event.shiftKey ? 10 : 1));
    field.dispatchEvent(new Event("input", { bubbles: true }));
  };
}
