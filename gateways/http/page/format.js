// Formatting of numbers, times and names. Prices and quantities are decimal strings, and stay exact.

/** Adds thousands separators: 1234567.50 becomes 1,234,567.50. */
export const grouped = (text) => {
  const [whole, part] = String(text).split(".");
  const digits = whole.replace(/\B(?=(\d{3})+$)/g, ",").replace("-", "−");
  return part === undefined ? digits : `${digits}.${part}`;
};

/** Returns the number of decimal places in a decimal string. */
export const decimalPlaces = (text) => (String(text).split(".")[1] ?? "").length;

/** Moves a price by `ticks` steps of size `tick`. Text that is not a number is returned unchanged. */
export function stepPrice(price, tick, ticks) {
  const digits = decimalPlaces(tick);
  const size = BigInt(tick.replace(".", ""));
  const match = /^\s*(\d+)(?:\.(\d*))?\s*$/.exec(price);
  if (!match) return price;
  const count = BigInt(match[1] + (match[2] ?? "").slice(0, digits).padEnd(digits, "0")) / size + BigInt(ticks);
  const text = String((count > 0n ? count : 1n) * size).padStart(digits + 1, "0");
  return digits ? `${text.slice(0, -digits)}.${text.slice(-digits)}` : text;
}

const clock = new Intl.DateTimeFormat("en-GB", { hour: "2-digit", minute: "2-digit", second: "2-digit" });

/** Formats a time as local hours, minutes and seconds. */
export const timeOf = (time) => clock.format(new Date(time));

const calendar = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short", timeZone: "UTC" });

/** Formats a time as its day and month in UTC, because daily bars start at UTC midnight. */
export const dateOf = (time) => calendar.format(new Date(time));

/** Abbreviates a large number, such as 12.3k. */
export function abbreviated(value) {
  for (const [size, unit] of [
    [1e9, "G"],
    [1e6, "M"],
    [1e4, "k"],
  ]) {
    if (value >= size) return `${(value / (unit === "k" ? 1e3 : size)).toFixed(1)}${unit}`;
  }
  if (value > 0 && value < 1) return value.toLocaleString("en", { maximumSignificantDigits: 2 });
  return value < 10 && value % 1 ? value.toFixed(1) : grouped(Math.round(value));
}

/** Turns a gateway message into a sentence, with a capital and a full stop. */
export const sentence = (text) => text && text[0].toUpperCase() + text.slice(1) + (/[.!?]$/.test(text) ? "" : ".");

/** Turns an identifier, such as opening_auction or UnknownOrder, into lower-case words. */
export const humanized = (name) =>
  (name ?? "")
    .replaceAll("_", " ")
    .replace(/\B[A-Z]/g, " $&")
    .toLowerCase();

export const sideOf = ({ side }) => (side === "buy" ? "Buy" : "Sell");

/** Formats the change from the day's first price to its last, in percent; "" before the first trade. */
export function moveOf({ open, last }) {
  if (!Number(open) || !last) return "";
  const move = (100 * (last - open)) / open;
  return `${move < 0 ? "−" : "+"}${Math.abs(move).toFixed(2)} %`;
}
