// An order's terms and value as text, for the user to check before it is sent.

import { add, isLess, multiply, subtract, trimmed } from "./decimal.js";
import { decimalPlaces, grouped, quantityText } from "./format.js";

export const IN_FORCE = {
  gtc: "GTC",
  day: "Day",
  ioc: "IOC",
  fok: "FOK",
  gtd: "GTD",
  opg: "OPG",
  cls: "CLS",
};
const SELF_TRADE = {
  cancel_newest: "cancel newest",
  cancel_oldest: "cancel oldest",
  cancel_both: "cancel both",
  decrement: "decrement",
};
const DATE_TIME = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "medium" });

/** Describes an order, such as "Buy 3 OAK at 50.25". `price` is undefined for a market order, and "" until typed. */
export function summary({ side, quantity, instrument, price }) {
  const at = price === undefined ? "at market" : price && `at ${grouped(price)}`;
  return [side === "buy" ? "Buy" : "Sell", quantityText(quantity), instrument, at].filter(Boolean).join(" ");
}

/** Every term that differs from a plain good-till-cancel order. */
export function conditions(order) {
  const until = order.expire_time && `until ${DATE_TIME.format(new Date(order.expire_time))}`;
  const selfTrade = SELF_TRADE[order.self_trade_prevention];
  return [
    order.stop_price && `stop ${grouped(order.stop_price)}`,
    until || (order.time_in_force !== "gtc" && IN_FORCE[order.time_in_force]),
    order.display_quantity && `display ${quantityText(order.display_quantity)}`,
    order.minimum_quantity && `minimum ${quantityText(order.minimum_quantity)}`,
    order.post_only && "post only",
    selfTrade && `self-trade: ${selfTrade}`,
  ]
    .filter(Boolean)
    .join(" · ");
}

/** The cost of taking `quantity` from these levels, best first; null if there is not enough depth. */
function sweep(levels, quantity) {
  let [cost, left] = ["0", quantity];
  for (const [price, available] of levels) {
    if (!isLess(available, left)) return add(cost, multiply(price, left));
    [cost, left] = [add(cost, multiply(price, available)), subtract(left, available)];
  }
  return null;
}

/** Price times quantity; for a market order an estimate from its stop price or the opposite `levels`. */
export function notional({ quantity, price, stop_price: stop }, levels = []) {
  if (!quantity || price === "") return "";
  const orderPrice = price ?? stop;
  return orderPrice ? multiply(orderPrice, quantity) : sweep(levels, quantity);
}

/** Returns a line `[label, text, isProblem]` for each minimum of the instrument. */
export function minimumLines(order, { min_quantity: quantity, min_value: value, base = "", quote = "" }) {
  return [
    ["Minimum quantity", quantity, base, order.quantity],
    ["Minimum value", value, quote, order.price && notional(order)], // only the venue can value a market order
  ]
    .filter(([, minimum]) => Number(minimum))
    .map(([label, minimum, asset, actual]) => {
      return [label, `${quantityText(minimum)} ${asset}`.trimEnd(), Boolean(actual) && isLess(actual, minimum)];
    });
}

/** Describes the order's `notional`, in the `quote` asset if there is one. */
export function notionalText(order, levels = [], quote = "") {
  const value = notional(order, levels);
  if (value === "") return "";
  if (value === null) return "Value unknown: not enough depth in the book";
  const scale = Math.min(decimalPlaces(order.price ?? order.stop_price ?? levels[0][0]), 2);
  return `Value ${order.price ? "" : "about "}${grouped(trimmed(value, scale))} ${quote}`.trimEnd();
}
