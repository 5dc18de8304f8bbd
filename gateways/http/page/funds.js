// The user's balances and fee rates, and the fee and the hold of an order before it is sent.

import { add, isLess, multiply, trimmed, truncated } from "./decimal.js";
import { cells, find, requestRedraw, Rows, write } from "./dom.js";
import { amountText, briefText, decimalPlaces, grouped, walletName } from "./format.js";
import { pause } from "./gateway.js";
import { notional } from "./terms.js";

const POLL_MS = 2_000; // a deposit causes no message on the stream
const THROTTLE_MS = 500;

/** The balances and the rates of the API key's owner. Nothing is requested until an instrument has assets. */
export class Funds {
  /** The listed instruments that have assets. */
  symbols = new Set();
  #lotPlaces = new Map();
  #isStarted = false;
  #wake = () => {};

  constructor(gateway) {
    Object.assign(this, { gateway, views: [], balances: null, rates: new Map(), isStale: false });
  }

  /** Takes the current instruments, and reloads the rates. */
  async onInstruments(listed) {
    this.symbols = new Set(listed.filter(({ quote }) => quote).map(({ symbol }) => symbol));
    for (const { base, lot_size: lot } of listed) {
      this.#lotPlaces.set(base, Math.max(this.#lotPlaces.get(base) ?? 2, decimalPlaces(lot)));
    }
    if (!this.symbols.size) return;
    if (!this.#isStarted) this.#poll();
    const rates = await this.gateway.get("fees").catch(() => null);
    if (rates) this.rates = new Map(rates.map((each) => [each.instrument, each]));
    this.views.forEach(requestRedraw);
  }

  /** Reloads the balances soon. */
  refresh() {
    this.#wake();
  }

  async #poll() {
    this.#isStarted = true;
    document.body.classList.add("funded");
    for (;;) {
      const woken = new Promise((resolve) => (this.#wake = resolve));
      const balances = await this.gateway.get("balances").catch(() => null);
      Object.assign(this, { balances: balances ?? this.balances, isStale: !balances });
      this.views.forEach(requestRedraw);
      await Promise.all([pause(THROTTLE_MS), Promise.race([woken, pause(POLL_MS)])]);
    }
  }

  /** Shortens an amount, but keeps cents and the digits of the asset's finest lot, which selling all of it needs. */
  format(amount, asset) {
    return briefText(amount, this.#lotPlaces.get(asset) ?? 2);
  }

  /** The available amount in account 0, in which the page trades; null while it is unknown. */
  available(asset) {
    if (!this.balances || this.isStale) return null;
    return this.balances.find((each) => each.asset === asset && each.account === 0)?.available ?? "0";
  }
}

const percent = (rate) => `${grouped(trimmed(multiply(rate, "100"), 0))}%`;

/** Returns the lines `[label, text, isProblem]` with an order's fees, its hold and the available funds. */
export function costLines(order, instrument, levels, funds) {
  const { symbol, base, quote, quote_decimals: decimals, fee_cap: cap } = instrument;
  if (!quote) return [];
  const [value, rates] = [notional(order, levels), funds.rates.get(symbol)];
  const fee = (rate) => truncated(multiply(value, rate), decimals);
  const withAsset = (amount, asset) => `${funds.format(amount, asset)} ${asset}`;
  const about = order.price ? "" : "≈ ";
  const feeLine = (role, rate) => [`${role} ${percent(rate)}`, value ? about + withAsset(fee(rate), quote) : "–"];
  const lines = rates ? [feeLine("Taker fee", rates.taker_fee)] : [];
  const canRest = order.price !== undefined && ["gtc", "day", "gtd"].includes(order.time_in_force);
  if (rates && canRest) lines.push(feeLine("Maker fee", rates.maker_fee));
  const isBuy = order.side === "buy";
  const [asset, needed] = isBuy ? [quote, value && add(value, fee(cap))] : [base, order.quantity];
  // A market buy holds nothing: the venue checks it when it executes.
  const [label, prefix] = isBuy && order.price === undefined ? ["Needs", about] : ["Holds", ""];
  const available = funds.available(asset);
  return [
    ...lines,
    [label, needed ? prefix + withAsset(needed, asset) : "–"],
    ["Available", available ? withAsset(available, asset) : "–", needed && available && isLess(available, needed)],
  ];
}

/** Explains an order that the venue has rejected for lack of funds. */
export function shortfallText({ side }, { base, quote }) {
  const missing = side === "buy" ? `${quote} for the value and the highest fee` : base;
  return `Insufficient funds: not enough ${missing}. Reduce the quantity, cancel an order, or deposit more.`;
}

function withdrawalsText(balances) {
  const pending = balances.filter((each) => each.withdrawing);
  const amounts = pending.map((each) => `${amountText(each.withdrawing)} ${walletName(each)}`).join(" and ");
  return amounts && `Withdrawal pending: ${amounts}, held until it is paid out or cancelled.`;
}

/** The panel with balances. */
export class Balances {
  constructor(funds) {
    this.funds = funds;
    this.rows = new Rows(
      find("#balances tbody"),
      ({ account, asset }) => `${account} ${asset}`,
      (row, { account, asset, total, held, available }) => {
        const amounts = [total, held, available].map((amount) => [funds.format(amount, asset), "numeric"]);
        row.title = `Total ${amountText(total)}, held ${amountText(held)}, available ${amountText(available)}`;
        cells(row, [walletName({ account, asset }), ""], ...amounts);
      },
    );
  }

  draw() {
    const { balances, isStale } = this.funds;
    this.rows.show(balances ?? []);
    write(find("#balances .note"), withdrawalsText(balances ?? []));
    find("#balances .problem").hidden = !isStale;
    find("#balances .empty").hidden = balances?.length !== 0;
  }
}
