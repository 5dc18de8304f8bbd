// The public trades, newest first, and the statistics in the page header.

import { cells, find, make, Rows, write } from "./dom.js";
import { commonPlaces, grouped, quantityText, timeOf, humanized, moveOf } from "./format.js";

const STATISTICS = { high: "High", low: "Low", volume: "Volume" };
const NOTICES = {
  halt: "trading is halted; cancels only",
  closed: "the market is closed",
  pre_open: "pre-open; orders do not trade yet",
  opening_auction: "opening auction; orders trade when it ends",
  closing_auction: "closing auction; orders trade when it ends",
  unknown: "no market data at the moment",
};

/** The panel with trades. */
export class Trades {
  constructor(market) {
    this.market = market;
    this.rows = new Rows(
      find("#trades tbody"),
      (trade) => trade.number,
      (row, trade) => {
        row.className = trade.busted ? "busted" : (trade.side ?? "");
        row.title = trade.busted ? "The venue has busted this trade" : "";
        cells(
          row,
          [grouped(trade.price), "numeric price"],
          [quantityText(trade.quantity, this.places), "numeric"],
          [timeOf(trade.time), "numeric time"],
        );
      },
    );
  }

  draw() {
    const places = commonPlaces(this.market.trades.map(({ quantity }) => quantity));
    if (places !== this.places) this.rows.show([]);
    this.places = places;
    this.rows.show(this.market.trades);
  }
}

/** The last price, statistics and phase in the page header. */
export class Headline {
  constructor(market) {
    this.market = market;
    this.values = Object.entries(STATISTICS).map(([name, label]) => {
      const value = make("dd", "numeric");
      const pair = make("div");
      pair.append(make("dt", "", label), value);
      find("#statistics").append(pair);
      return [name, value];
    });
  }

  draw() {
    const { statistics, phase, instrument } = this.market;
    const { last } = statistics;
    write(find("#last"), last ? grouped(last) : "–");
    write(find("#move"), moveOf(statistics));
    for (const [name, value] of this.values) {
      const format = name === "volume" ? quantityText : grouped;
      write(value, statistics[name] ? format(statistics[name]) : "–");
    }
    write(find("#phase"), humanized(phase));
    write(find("#notice"), phase in NOTICES ? `${instrument.symbol}: ${NOTICES[phase]}` : "");
    find("#app").classList.toggle("halted", phase === "halt");
    const title = last ? `${last} ${instrument.symbol} – Seriatim` : "Seriatim";
    document.title = phase === "halt" ? `Halted – ${title}` : title;
  }
}
