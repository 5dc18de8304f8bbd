// OHLC bars: the gateway's history, extended with live trades.

import { decimalPlaces } from "./format.js";
import { pause } from "./gateway.js";

const BARS_MAX = 1_000;
const LOAD_INTERVAL_MS = 1_000;

/** The bars of one instrument, oldest first. An interval without trades has none. */
export class Bars {
  /** A bar lasts `interval` seconds. `redraw` is called after bars have been loaded. */
  constructor(gateway, symbol, interval, redraw) {
    Object.assign(this, { gateway, interval, redraw });
    this.path = `instruments/${encodeURIComponent(symbol)}/bars?interval=${interval}`;
    this.all = [];
    this.digits = 0; // decimal places of the loaded prices, which may predate an amendment
    this.isLoaded = false;
    this.number = 0; // number of the last trade in the loaded bars
    this.duringLoad = null;
  }

  /** Adds trades, oldest first. Each volume is scaled by `weight` to make up for trades that the stream skipped. */
  addTrades(trades, weight) {
    for (const { number, price, quantity, time } of trades) {
      if (number <= this.number) continue;
      const barStart = Math.floor(Date.parse(time) / 1000 / this.interval) * this.interval;
      const trade = { number, price: Number(price), volume: Number(quantity) * weight, time: barStart };
      this.duringLoad?.push(trade);
      this.#add(trade);
    }
  }

  #add({ price, volume, time }) {
    const last = this.all.at(-1);
    if (last?.time === time) {
      last.high = Math.max(last.high, price);
      last.low = Math.min(last.low, price);
      last.close = price;
      last.volume += volume;
    } else this.all.push({ time, open: price, high: price, low: price, close: price, volume });
    if (this.all.length > BARS_MAX) this.all.shift();
  }

  /** Loads the bars that have changed, at most once a second. */
  async load() {
    this.needsLoad = true;
    if (this.isLoading) return;
    this.isLoading = true;
    while (this.needsLoad) {
      this.needsLoad = false;
      await this.#fetchChanges();
      await pause(LOAD_INTERVAL_MS);
    }
    this.isLoading = false;
  }

  async #fetchChanges() {
    const duringLoad = [];
    this.duringLoad = duringLoad;
    const response = await this.gateway.get(`${this.path}&after=${this.number}`).catch(() => null);
    this.duringLoad = null;
    if (!response) {
      this.needsLoad = true;
      return;
    }
    const bars = response.bars.map(({ time, open, high, low, close, volume }) => ({
      time: Date.parse(time) / 1000,
      open: Number(open),
      high: Number(high),
      low: Number(low),
      close: Number(close),
      volume: Number(volume),
    }));
    const prices = response.bars.flatMap(({ open, high, low, close }) => [open, high, low, close]);
    this.digits = Math.max(this.digits, ...prices.map(decimalPlaces));
    const firstTime = Math.min(bars[0]?.time ?? Infinity, ...response.removed.map((time) => Date.parse(time) / 1000));
    const firstReplaced = this.all.findIndex(({ time }) => time >= firstTime);
    this.all.splice(firstReplaced < 0 ? this.all.length : firstReplaced, Infinity, ...bars);
    this.number = response.number;
    for (const trade of duringLoad) if (trade.number > response.number) this.#add(trade);
    this.isLoaded = true;
    this.redraw();
  }
}
