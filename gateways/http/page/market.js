// The book, trades and statistics of one instrument, from the conflated market data stream.

import { markBusted } from "./busts.js";
import { requestRedraw } from "./dom.js";
import { pause, Stream } from "./gateway.js";

const DEPTH = 25;
const PER_SECOND = 20;
const TRADES_MAX = 60;
const PAUSE_MS = 2_000;

/** Price levels of one side, the best first. */
class Side {
  /** `direction` is the sort order: 1 for asks, -1 for bids. */
  constructor(direction) {
    this.direction = direction;
    this.quantities = new Map();
    this.levels = [];
  }

  /** Applies levels given as [price, quantity]. A quantity of 0 removes the level. */
  change(levels) {
    for (const [price, quantity] of levels) {
      if (Number(quantity) === 0) this.quantities.delete(price);
      else this.quantities.set(price, quantity);
    }
    const sorted = [...this.quantities].sort(([a], [b]) => (a - b) * this.direction);
    for (const [price] of sorted.splice(DEPTH)) this.quantities.delete(price);
    this.levels = sorted;
  }
}

/** Follows one instrument, and redraws `views` when it changes. */
export class Market {
  constructor(gateway) {
    this.gateway = gateway;
    this.views = [];
    this.stream = null;
    this.isPublished = false;
    this.onRetired = () => {}; // called with the symbol, and with the new one after a rename
    this.#clear("");
  }

  /** Subscribes to an instrument, as returned by GET /instruments. */
  follow(instrument) {
    this.#clear(instrument);
    this.#redraw();
    if (this.stream) this.stream.send(this.#subscription());
    else this.opening ??= this.#open();
  }

  #subscription() {
    return { subscribe: [this.instrument.symbol], depth: DEPTH, per_second: PER_SECOND };
  }

  async #open() {
    const fetchAddress = () => this.gateway.get("market").catch(() => null);
    let response = await fetchAddress();
    while (!response) {
      await pause(PAUSE_MS);
      response = await fetchAddress();
    }
    const { stream } = response;
    this.isPublished = Boolean(stream);
    this.#redraw();
    if (!stream) return;
    this.stream = new Stream({
      address: () => stream,
      greeting: () => ({ key: this.gateway.key, ...this.#subscription() }),
      onMessage: (message) => this.#onMessage(message),
      // The symbol was renamed or delisted, so the next `follow` needs a new stream.
      refused: () => Object.assign(this, { stream: null, opening: null }),
      // A book and a phase that are not updated any more must not look current.
      closed: () => this.#onMessage({ instrument: this.instrument.symbol, whole: true, phase: "unknown" }),
    });
  }

  #clear(instrument) {
    this.instrument = instrument;
    this.source = null;
    this.bids = new Side(-1);
    this.asks = new Side(1);
    this.trades = [];
    this.statistics = {};
    this.phase = "";
  }

  #onMessage(message) {
    if (message.instrument !== this.instrument.symbol) return;
    if (message.feed) this.#setSource(message);
    // `whole` marks a snapshot of the book.
    if (message.whole) {
      this.bids = new Side(-1);
      this.asks = new Side(1);
    }
    if (message.bids) this.bids.change(message.bids);
    if (message.asks) this.asks.change(message.asks);
    this.#addTrades(message);
    this.statistics = message.statistics ?? this.statistics;
    this.phase = message.phase ?? this.phase;
    this.#redraw();
    if (message.renamed_to || message.delisted) this.onRetired(message.instrument, message.renamed_to);
  }

  /** Starts over if the venue was restored, which may have undone trades, or another instrument has the symbol. */
  #setSource({ instrument: symbol, feed, first_id: id }) {
    const previous = this.source;
    if (previous && (previous.feed !== feed || previous.id !== id)) {
      this.#clear(this.instrument);
      for (const view of this.views) view.restart?.();
      if (previous.id !== id) this.onRetired(symbol);
    }
    this.source = { feed, id };
  }

  /** Adds a message's trades, except those that are repeated after a reconnect. */
  #addTrades({ trades = [], trades_skipped: skipped = 0, whole = false }) {
    const last = this.trades[0]?.number ?? 0;
    const fresh = trades.filter(({ number }) => number > last);
    this.trades = markBusted([...fresh.toReversed(), ...this.trades].slice(0, TRADES_MAX));
    const valid = fresh.filter(({ busted }) => !busted);
    for (const view of this.views) view.trade?.(valid, skipped, whole || valid.length < fresh.length);
  }

  #redraw() {
    this.views.forEach(requestRedraw);
  }
}
