// A canvas with axes, in the colours of the page.

const FONT = "11px system-ui, sans-serif";
const GUTTER_MIN = 72;
export const LABEL_PADDING = 6;
export const TIME_AXIS_HEIGHT = 18;

/** Returns round axis values between `low` and `high`, about `count` at most, and at least `stepMin` apart. */
export function axisTicks(low, high, count, stepMin = 0) {
  const raw = (high - low) / Math.max(count, 1);
  if (!(raw > 0)) return [low];
  const power = 10 ** Math.floor(Math.log10(raw));
  const step = Math.max([1, 2, 5, 10].find((size) => size * power >= raw) * power, stepMin);
  const first = Math.ceil(low / step);
  return Array.from({ length: Math.floor(high / step) - first + 1 }, (_, index) => (first + index) * step);
}

/** Draws in CSS pixels, at the screen's resolution. */
export class Canvas {
  /** The width of the value axis on the right. */
  gutter = GUTTER_MIN;

  /** `redraw` is called when the size or the colour scheme changes. */
  constructor(element, redraw) {
    this.element = element;
    this.context = element.getContext("2d");
    new ResizeObserver(redraw).observe(element);
    const dark = matchMedia("(prefers-color-scheme: dark)");
    dark.addEventListener("change", () => {
      this.colours = null;
      redraw();
    });
  }

  /** Returns a colour variable of style.css. */
  colour(name) {
    this.colours ??= getComputedStyle(document.documentElement);
    return this.colours.getPropertyValue(`--${name}`);
  }

  /** Clears the canvas. Returns false while it is hidden or too small. */
  begin() {
    const { clientWidth: width, clientHeight: height } = this.element;
    const scale = window.devicePixelRatio;
    const [pixelWidth, pixelHeight] = [Math.round(width * scale), Math.round(height * scale)];
    if (this.element.width !== pixelWidth || this.element.height !== pixelHeight) {
      this.element.width = pixelWidth;
      this.element.height = pixelHeight;
    }
    this.width = width;
    this.height = height;
    this.context.setTransform(scale, 0, 0, scale, 0, 0);
    this.context.clearRect(0, 0, width, height);
    this.context.font = FONT;
    return width > GUTTER_MIN && height > TIME_AXIS_HEIGHT;
  }

  /** Widens the value axis for labels as long as `text`. */
  fitGutter(text) {
    const { width } = this.context.measureText(text.replace(/\d/g, "0"));
    this.gutter = Math.max(GUTTER_MIN, Math.ceil(width) + 2 * LABEL_PADDING);
  }

  /** Draws a horizontal grid line with its label in the gutter. */
  gridLine(y, text) {
    const { context, width } = this;
    context.fillStyle = this.colour("line");
    context.fillRect(0, Math.round(y), width - this.gutter, 1);
    context.fillStyle = this.colour("muted");
    context.textAlign = "left";
    context.textBaseline = "middle";
    context.fillText(text, width - this.gutter + LABEL_PADDING, y);
  }

  /** Draws a label on the time axis. */
  timeLabel(x, text) {
    const { context, height } = this;
    context.fillStyle = this.colour("muted");
    context.textAlign = "center";
    context.textBaseline = "alphabetic";
    context.fillText(text, x, height - 4);
  }
}
