// The panel with positions, and their profit after fees.

import { multiply, rounded, subtract, trimmed } from "./decimal.js";
import { cells, find, Rows, write } from "./dom.js";
import { decimalPlaces, grouped, placesFor, quantityText } from "./format.js";

const SOLD = "Sold from your balance. The venue does not know what you paid for it, so it shows no profit on it.";
const BEFORE_FEES = "* Before fees, whose sum is unknown. The statement lists them.";

/** Rounds a sum of money like a price, but to between two and five significant digits, and at least to cents. */
function moneyText(value, pricePlaces) {
  const places = Math.max(2, placesFor(value, 2), Math.min(pricePlaces, placesFor(value, 5)));
  return grouped(trimmed(rounded(value, places), 2));
}

/** The panel with positions. */
export class Positions {
  constructor(account, tickers, funds) {
    Object.assign(this, { account, tickers, funds });
    this.rows = new Rows(
      find("#positions tbody"),
      (position) => position.index, // a delisted instrument may share its symbol with a later one
      (row, position) => this.#fill(row, position),
    );
  }

  #classify(position, index) {
    const { instrument, quantity, fees, delisted } = position;
    const isFunded = Boolean(fees) || (!delisted && this.funds.symbols.has(instrument));
    // A funded sale needs the asset, so its seller owes nothing.
    return { ...position, index, isSold: isFunded && quantity < 0, lacksFees: isFunded && !fees };
  }

  #fill(row, position) {
    const { instrument, quantity, cost, average_price: average, realized_profit: gross, fees, isSold } = position;
    const last = !position.delisted && this.tickers.bySymbol.get(instrument)?.last;
    const unrealized = !isSold && last && average && subtract(multiply(quantity, last), cost);
    const realized = gross && subtract(gross, fees ?? "0");
    const places = Math.max(decimalPlaces(last || average || gross || ""), 2);
    const money = (value) => (value ? moneyText(value, places) : "–");
    cells(
      row,
      [position.delisted ? `${instrument} (delisted)` : instrument, ""],
      [isSold ? `${quantityText(quantity.slice(1))} sold` : quantityText(quantity), "numeric"],
      [average ? grouped(rounded(average, places)) : "–", "numeric"],
      [money(fees), "numeric funds"],
      [money(unrealized), ""],
      [money(realized) + (position.lacksFees ? "*" : ""), ""],
    );
    row.title = isSold ? SOLD : "";
    [unrealized, realized].forEach((profit, index) => {
      row.cells[4 + index].className = `numeric ${profit > 0 ? "gain" : profit < 0 ? "loss" : ""}`;
    });
  }

  draw() {
    const { positions } = this.account;
    const shown = positions?.map((each, index) => this.#classify(each, index)) ?? [];
    this.rows.show(shown);
    write(find("#positions .note"), shown.some((each) => each.lacksFees) ? BEFORE_FEES : "");
    find("#positions .empty").hidden = shown.length > 0;
    write(find("#positions .empty"), positions ? "None" : "Unknown");
  }
}
