// Line charts of metrics over the last minutes.

import { Canvas, TIME_AXIS_HEIGHT, axisTicks } from "./canvas.js";
import { requestRedraw, make, write } from "./dom.js";
import { timeOf } from "./format.js";

const WINDOW_S = [60, 300]; // shortest and longest time span shown
const DASHES = [[], [5, 3], [1, 3]];
const COLOURS = ["buy", "sell", "text"];

/** A panel with a title, a legend with current values, and lines that differ in colour and dash pattern. */
export class LineChart {
  /** `series` maps each line's name to its value in a sample; `format` writes a value with its unit. */
  constructor(parent, title, series, format) {
    this.series = Object.entries(series);
    this.format = format;
    this.samples = [];
    const section = make("section", "lines");
    const heading = make("h3", "", title);
    const canvas = make("canvas");
    canvas.role = "img";
    canvas.ariaLabel = title;
    const legend = make("dl");
    this.values = this.series.map(([name], index) => {
      const value = make("dd", "numeric");
      legend.append(make("dt", `line-${index}`, name), value);
      return value;
    });
    section.append(heading, legend, canvas);
    parent.append(section);
    this.canvas = new Canvas(canvas, () => requestRedraw(this));
  }

  /** Replaces the samples, which are ordered oldest first. */
  show(samples) {
    this.samples = samples;
    requestRedraw(this);
  }

  draw() {
    const { samples, canvas } = this;
    const last = samples.at(-1);
    this.series.forEach(([, read], index) => {
      write(this.values[index], last ? this.format(read(last)) : "–");
    });
    if (!canvas.begin() || !last) return;
    const window = Math.min(Math.max(last.time - samples[0].time, WINDOW_S[0]), WINDOW_S[1]);
    const shown = samples.filter(({ time }) => time >= last.time - window);
    const highest = Math.max(...shown.flatMap((sample) => this.series.map(([, read]) => read(sample))), 0) || 10;
    const plotHeight = canvas.height - TIME_AXIS_HEIGHT;
    const right = canvas.width - canvas.gutter;
    const gridValues = axisTicks(0, highest, plotHeight / 34);
    const top = Math.max(highest, gridValues.at(-1)) * 1.05;
    const xOf = (time) => right - ((last.time - time) / window) * right;
    const yOf = (value) => plotHeight - (value / top) * (plotHeight - 6);
    for (const value of gridValues) canvas.gridLine(yOf(value), this.format(value));
    const every = window > 120 ? 60 : 20;
    for (let time = Math.ceil((last.time - window * 0.95) / every) * every; time < last.time; time += every) {
      canvas.timeLabel(xOf(time), timeOf(time * 1000));
    }
    this.series.forEach(([, read], index) => {
      this.#drawLine(shown, read, index, xOf, yOf);
    });
  }

  #drawLine(samples, read, index, xOf, yOf) {
    const { context } = this.canvas;
    context.strokeStyle = this.canvas.colour(COLOURS[index]);
    context.lineWidth = 1.5;
    context.setLineDash(DASHES[index]);
    context.beginPath();
    for (const sample of samples) context.lineTo(xOf(sample.time), yOf(read(sample)));
    context.stroke();
    context.setLineDash([]);
  }
}
