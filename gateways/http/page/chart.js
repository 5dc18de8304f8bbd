// The price chart: candlesticks, with volume bars below.

import { Bars } from "./bars.js";
import { Canvas, LABEL_PADDING, TIME_AXIS_HEIGHT, axisTicks } from "./canvas.js";
import { requestRedraw, find, write } from "./dom.js";
import { abbreviated, dateOf, decimalPlaces, grouped, timeOf } from "./format.js";

const BAR_WIDTH = 7;
const VOLUME_HEIGHT_FRACTION = 0.16;
const MARGIN_FRACTION = 0.06;
const HOUR_S = 3600;
const DAY_S = 86400;
const BARS_PER_TIME_LABEL = { 1: 15, 10: 18, 60: 15, 300: 24, 900: 16, 3600: 24, 86400: 14 };

/** Returns the last `count` bars, with flat bars for the intervals without trades. */
function withoutGaps(bars, interval, count) {
  const shown = [];
  for (const bar of bars) {
    const last = shown.at(-1) ?? bar;
    for (let time = Math.max(last.time + interval, bar.time - count * interval); time < bar.time; time += interval) {
      const { close } = last;
      shown.push({ time, open: close, high: close, low: close, close, volume: 0 });
    }
    shown.push(bar);
  }
  return shown.slice(-count);
}

/** The chart panel. */
export class Chart {
  constructor(market) {
    this.market = market;
    this.pointer = null;
    const redraw = () => requestRedraw(this);
    this.canvas = new Canvas(find("#chart canvas"), redraw);
    this.interval = find("#interval");
    this.interval.onchange = () => {
      this.restart();
      if (this.market.phase) this.bars.load();
    };
    this.canvas.element.onpointermove = ({ offsetX }) => this.#setPointer(offsetX);
    this.canvas.element.onpointerleave = () => this.#setPointer(null);
  }

  #setPointer(x) {
    this.pointer = x;
    requestRedraw(this);
  }

  /** Switches to the instrument that the market now follows. */
  clear() {
    this.canvas.begin();
    write(find("#bar"), "");
    this.restart();
  }

  /** Starts a new series. The old drawing stays until its history has loaded. */
  restart() {
    const { gateway, instrument } = this.market;
    this.bars = new Bars(gateway, instrument.symbol, Number(this.interval.value), () => requestRedraw(this));
  }

  /** Called with new trades, oldest first. The stream omitted `skipped` others.
   * `mustLoad` is true after a snapshot, which omits an unknown number of trades, and after a bust. */
  trade(trades, skipped, mustLoad) {
    this.bars.addTrades(trades, 1 + skipped / trades.length);
    if (skipped || mustLoad) this.bars.load();
  }

  draw() {
    const { canvas } = this;
    const { all, interval, isLoaded } = this.bars;
    if (!isLoaded) return;
    find("#chart .empty").hidden = all.length > 0;
    if (!all.length) write(find("#bar"), "");
    if (!canvas.begin() || !all.length) return;
    const digits = Math.max(decimalPlaces(this.market.instrument.tick_size), this.bars.digits);
    const highest = all.reduce((price, bar) => Math.max(price, bar.high), 0);
    canvas.fitGutter(grouped((highest * (1 + MARGIN_FRACTION)).toFixed(digits)));
    const count = Math.max(Math.floor((canvas.width - canvas.gutter) / BAR_WIDTH), 1);
    const bars = withoutGaps(all, interval, count);
    const low = Math.min(...bars.map((bar) => bar.low));
    const high = Math.max(...bars.map((bar) => bar.high));
    const tick = Number(this.market.instrument.tick_size);
    const priceHeight = (canvas.height - TIME_AXIS_HEIGHT) * (1 - VOLUME_HEIGHT_FRACTION);
    const margin = Math.max((high - low) * MARGIN_FRACTION, tick);
    const yOf = (price) => priceHeight - ((price - low + margin) / (high - low + 2 * margin)) * priceHeight;
    const right = canvas.width - canvas.gutter;
    const xOf = (index) => right - (bars.length - index) * BAR_WIDTH;
    const lastY = yOf(bars.at(-1).close);
    for (const price of axisTicks(low - margin, high + margin, Math.max(priceHeight / 44, 5), 10 ** -digits)) {
      const y = yOf(price);
      canvas.gridLine(y, Math.abs(y - lastY) < 16 || y < LABEL_PADDING ? "" : grouped(price.toFixed(digits)));
    }
    this.#drawTimeAxis(bars, xOf);
    this.#drawBars(bars, xOf, yOf);
    this.#drawLastPrice(bars.at(-1), yOf, digits);
    this.#showValues(bars, xOf, digits);
  }

  #drawTimeAxis(bars, xOf) {
    const every = BARS_PER_TIME_LABEL[this.bars.interval] * this.bars.interval;
    const label = this.bars.interval < HOUR_S ? timeOf : dateOf;
    const isRound = ({ time }) => time % every === 0;
    const hasRound = bars.some(isRound);
    bars.forEach((bar, index) => {
      if ((hasRound ? isRound(bar) : index === 0) && xOf(index) > 30)
        this.canvas.timeLabel(xOf(index) + BAR_WIDTH / 2, label(bar.time * 1000));
    });
  }

  #drawBars(bars, xOf, yOf) {
    const { canvas } = this;
    const { context } = canvas;
    const maxVolume = Math.max(...bars.map((bar) => bar.volume), 1e-12);
    const [up, down] = [canvas.colour("buy"), canvas.colour("sell")];
    const plotHeight = canvas.height - TIME_AXIS_HEIGHT;
    bars.forEach(({ open, high, low, close, volume }, index) => {
      const x = xOf(index);
      context.fillStyle = close < open ? down : up;
      context.fillRect(x + 2.5, yOf(high), 1, Math.max(yOf(low) - yOf(high), 1));
      const top = yOf(Math.max(open, close));
      context.fillRect(x + 1, top, BAR_WIDTH - 3, Math.max(yOf(Math.min(open, close)) - top, 1));
      context.globalAlpha = 0.35;
      const volumeHeight = (volume / maxVolume) * plotHeight * VOLUME_HEIGHT_FRACTION * 0.9;
      context.fillRect(x + 1, plotHeight - volumeHeight, BAR_WIDTH - 3, volumeHeight);
      context.globalAlpha = 1;
    });
  }

  /** Highlights the last price in the gutter. */
  #drawLastPrice({ close, open }, yOf, digits) {
    const { canvas } = this;
    const { context, width, gutter } = canvas;
    const y = yOf(close);
    context.fillStyle = canvas.colour(close < open ? "sell" : "buy");
    context.fillRect(width - gutter + 1, y - 9, gutter - 1, 18);
    context.fillStyle = canvas.colour("back");
    context.textAlign = "left";
    context.textBaseline = "middle";
    context.fillText(grouped(close.toFixed(digits)), width - gutter + LABEL_PADDING, y + 0.5);
  }

  /** Shows the values of the bar under the pointer, or of the last bar. */
  #showValues(bars, xOf, digits) {
    const hovered = this.pointer === null ? -1 : bars.findIndex((_, index) => xOf(index) + BAR_WIDTH > this.pointer);
    const bar = bars.at(hovered);
    if (this.pointer !== null && hovered >= 0) {
      this.canvas.context.fillStyle = this.canvas.colour("muted");
      this.canvas.context.fillRect(xOf(hovered) + 2.5, 0, 1, this.canvas.height - TIME_AXIS_HEIGHT);
    }
    const [open, high, low, close] = [bar.open, bar.high, bar.low, bar.close].map((price) =>
      grouped(price.toFixed(digits)),
    );
    const time = (this.bars.interval < DAY_S ? timeOf : dateOf)(bar.time * 1000);
    const text = `${time}  O ${open}  H ${high}  L ${low}  C ${close}  V ${abbreviated(bar.volume)}`;
    write(find("#bar"), text);
  }
}
