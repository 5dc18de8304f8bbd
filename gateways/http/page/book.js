// The book as a price ladder: asks above bids, each level with its quantity and the cumulative quantity.

import { add, subtract } from "./decimal.js";
import { find, make, write } from "./dom.js";
import { commonPlaces, grouped, quantityText } from "./format.js";

const ROWS = 25;
const COLUMNS = ["price", "quantity", "total"];

/** Draws one side of the book into a fixed set of rows. */
class Ladder {
  constructor(body, onPriceClick) {
    this.rows = Array.from({ length: ROWS }, () => {
      const row = make("div");
      row.role = "row";
      row.append(...COLUMNS.map((name) => make("span", `numeric ${name}`)));
      for (const cell of row.children) cell.role = "cell";
      row.hidden = true;
      row.onclick = () => onPriceClick(row.price);
      return row;
    });
    body.append(...this.rows);
  }

  /** `max` is the cumulative quantity at which a depth bar fills its row; `own` has the prices of the user's orders. */
  draw(levels, max, own, places) {
    let total = "0";
    this.rows.forEach((row, index) => {
      const level = levels[index];
      row.hidden = !level;
      if (!level) return;
      const [price, quantity] = level;
      total = add(total, quantity);
      row.price = price;
      write(row.children[0], grouped(price));
      write(row.children[1], quantityText(quantity, places));
      write(row.children[2], quantityText(total, places));
      row.classList.toggle("own", own.has(price));
      const width = `${Math.round((100 * Number(total)) / max)}% 100%`;
      if (row.width !== width) row.style.backgroundSize = row.width = width;
    });
  }
}

/** The order book panel. */
export class Book {
  /** `onPriceClick` is called with the price of a clicked level. */
  constructor(market, account, onPriceClick) {
    this.market = market;
    this.account = account;
    this.asks = new Ladder(find("#book .asks"), onPriceClick);
    this.bids = new Ladder(find("#book .bids"), onPriceClick);
    this.spread = find("#spread");
    this.clear();
  }

  /** Forgets the column widths of the previous instrument. */
  clear() {
    this.widths = COLUMNS.map(() => 0);
    this.places = 0;
  }

  /** Sets a CSS variable to each column's longest text length. Widths only grow, to avoid layout jitter. */
  #fitColumns() {
    const rows = [...this.asks.rows, ...this.bids.rows].filter((row) => !row.hidden);
    COLUMNS.forEach((name, index) => {
      const longest = Math.max(1, ...rows.map((row) => row.children[index].textContent.length));
      if (longest <= this.widths[index]) return;
      this.widths[index] = longest;
      find("#trading").style.setProperty(`--${name}-digits`, longest);
    });
  }

  draw() {
    const { asks, bids, instrument } = this.market;
    const sums = [asks, bids].map(({ levels }) => levels.reduce((sum, [, quantity]) => sum + Number(quantity), 0));
    const own = this.account.prices(instrument.symbol);
    const quantities = [...asks.levels, ...bids.levels].map(([, quantity]) => quantity);
    this.places = Math.max(this.places, commonPlaces(quantities)); // like the widths, they only grow
    this.asks.draw(asks.levels, Math.max(...sums), own.sell, this.places);
    this.bids.draw(bids.levels, Math.max(...sums), own.buy, this.places);
    this.#fitColumns();
    write(this.spread, this.#spreadText());
  }

  #spreadText() {
    const { asks, bids, isPublished, phase, statistics } = this.market;
    const [ask, bid] = [asks.levels[0], bids.levels[0]];
    if (phase === "unknown") return "No market data at the moment";
    if (statistics.auction_price) {
      return `Auction: ${quantityText(statistics.auction_quantity)} at ${grouped(statistics.auction_price)}`;
    }
    if (ask && bid) return `Spread ${grouped(subtract(ask[0], bid[0]))}`;
    if (ask || bid) return ask ? "No bids" : "No asks";
    return !isPublished ? "This gateway has no market data" : "The book is empty";
  }
}
