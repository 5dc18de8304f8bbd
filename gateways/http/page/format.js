// Formatting of numbers, times and names. Prices and quantities are decimal strings, and stay exact.

import { rounded, trimmed, truncated } from "./decimal.js";

/** Adds thousands separators: 1234567.50 becomes 1,234,567.50. */
export const grouped = (text) => {
  const [whole, part] = String(text).split(".");
  const digits = whole.replace(/\B(?=(\d{3})+$)/g, ",").replace("-", "−");
  return part === undefined ? digits : `${digits}.${part}`;
};

/** Returns the number of decimal places in a decimal string. */
export const decimalPlaces = (text) => (String(text).split(".")[1] ?? "").length;

/** Returns the decimal places that show `digits` significant digits of a value. */
export const placesFor = (text, digits) => (Number(text) ? digits - 1 - Math.floor(Math.log10(Math.abs(text))) : 0);

/** Returns the fewest decimal places that show all of these values exactly, so that a column of them lines up. */
export const commonPlaces = (texts) => Math.max(0, ...texts.map((text) => decimalPlaces(trimmed(text, 0))));

/** Formats a quantity exactly, without trailing zeros beyond `places`. */
export const quantityText = (text, places = 0) => grouped(trimmed(text, places));

/** Formats an amount of an asset exactly, as a whole number or with at least two decimal places. */
export const amountText = (text) => quantityText(text, /\.0*[1-9]/.test(text) ? 2 : 0);

/** Formats an amount with six significant digits, but at least `placesMin` decimals. An ellipsis marks a cut. */
export function briefText(text, placesMin) {
  const places = Math.max(placesFor(text, 6), placesMin);
  return commonPlaces([text]) > places + 1 ? `${grouped(truncated(text, places))}…` : amountText(text);
}

/** Formats an average price, which may be a repeating fraction, with at most nine significant digits. */
export const averageText = (text) =>
  grouped(rounded(text, Math.min(decimalPlaces(text), Math.max(placesFor(text, 9), 2))));

export const walletName = ({ account, asset }) => (account ? `${asset} (account ${account})` : asset);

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

const dateAndTime = new Intl.DateTimeFormat("sv-SE", { dateStyle: "short", timeStyle: "medium" }); // ISO order

/** Formats a time with its local date. */
export const dateAndTimeOf = (time) => dateAndTime.format(new Date(time));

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
