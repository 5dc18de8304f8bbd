// Exact arithmetic on decimal strings. Binary floats would round eight-decimal quantities.

/** `{ units, scale }` for the value units / 10^scale; null if the text is not a plain decimal. */
function parse(text) {
  const match = /^\s*(-?)(?=\.?\d)(\d*)(?:\.(\d*))?\s*$/.exec(text);
  if (!match) return null;
  const [, sign, whole, fraction = ""] = match;
  return { units: BigInt(`${sign}${whole}${fraction}`), scale: fraction.length };
}

function format(units, scale) {
  const digits = String(units < 0n ? -units : units).padStart(scale + 1, "0");
  return `${units < 0n ? "-" : ""}${scale ? `${digits.slice(0, -scale)}.${digits.slice(-scale)}` : digits}`;
}

/** The units of both values at their common scale, and that scale. */
function aligned(...texts) {
  const values = texts.map(parse);
  const scale = Math.max(...values.map((value) => value.scale));
  return [...values.map((value) => value.units * 10n ** BigInt(scale - value.scale)), scale];
}

/** Normalizes typed text for the gateway, such as " .5" to "0.5"; "" if it is not a plain decimal. */
export function normalized(text) {
  const value = parse(text);
  return value ? format(value.units, value.scale) : "";
}

export function add(a, b) {
  const [first, second, scale] = aligned(a, b);
  return format(first + second, scale);
}

export function subtract(a, b) {
  const [first, second, scale] = aligned(a, b);
  return format(first - second, scale);
}

export function multiply(a, b) {
  const [first, second] = [a, b].map(parse);
  return format(first.units * second.units, first.scale + second.scale);
}

export function isLess(a, b) {
  const [first, second] = aligned(a, b);
  return first < second;
}

/** Removes zeros from the end of the fraction, down to `scale` digits. */
export function trimmed(text, scale) {
  const [whole, fraction = ""] = text.split(".");
  const kept = fraction.replace(/0+$/, "").padEnd(scale, "0");
  return kept ? `${whole}.${kept}` : whole;
}

/** Rounds toward zero to `digits` decimal places, as the venue rounds a fee. */
export function truncated(text, digits) {
  const [units, step] = aligned(text, format(1n, digits));
  return format(units / step, digits);
}

/** Rounds to `digits` decimal places, half away from zero. */
export function rounded(text, digits) {
  const [units, step] = aligned(text, format(1n, digits));
  return format((2n * units + (units < 0n ? -step : step)) / (2n * step), digits);
}
