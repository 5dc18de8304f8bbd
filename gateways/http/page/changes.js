// Changing and cancelling live orders.

import { normalized, trimmed } from "./decimal.js";
import { find, write } from "./dom.js";
import { grouped, sentence } from "./format.js";
import { conditions, summary, notionalText } from "./terms.js";

const UNKNOWN = "The outcome of this request is unknown. Check the list of orders.";

const describe = (problem) => (problem.isOutcomeUnknown ? UNKNOWN : sentence(problem.message));

/** The actions behind the buttons of live orders. */
export class Changes {
  /** The order that the dialog was last opened for. */
  #order = null;

  constructor(gateway, account) {
    this.gateway = gateway;
    this.account = account;
    this.dialog = find("#change");
    this.form = find("form", this.dialog);
    this.button = find("button.main", this.form);
    this.form.oninput = () => this.#drawValue();
    this.form.onsubmit = (event) => {
      event.preventDefault();
      if (!this.button.disabled) this.#send();
    };
    find("button[value=close]", this.dialog).onclick = () => this.dialog.close();
    find("#cancel-all").onclick = () => this.#confirmCancelAll();
    find("#confirm button.main").onclick = () => this.#delete("orders");
  }

  cancel(order) {
    this.#delete(`orders/${order.id}`);
  }

  /** Asks for the new price and quantity. A stop order without a limit has its stop price changed. */
  change(order) {
    const { price, quantity } = this.form.elements;
    this.#order = order;
    price.value = order.price ?? order.stop_price ?? "";
    quantity.value = trimmed(order.quantity, 0);
    write(find("#change-price"), order.price ? "Price" : "Stop price");
    write(find("#change-title"), `Change order ${order.id}`);
    const terms = [summary({ ...order, price: order.price ?? undefined }), conditions(order)];
    write(find("#change-order"), terms.filter(Boolean).join(" · "));
    write(find("#change-problem"), "");
    this.button.disabled = false;
    this.#drawValue();
    this.dialog.showModal();
  }

  #newTerms() {
    const { price, quantity } = this.form.elements;
    return { price: normalized(price.value), quantity: normalized(quantity.value) };
  }

  #drawValue() {
    const { price, quantity } = this.#newTerms();
    write(
      find("#change-value"),
      price && notionalText({ quantity, [this.#order.price ? "price" : "stop_price"]: price }),
    );
  }

  async #send() {
    const order = this.#order;
    this.button.disabled = true;
    const error = await this.gateway.request("PATCH", `orders/${order.id}`, this.#newTerms()).then(() => "", describe);
    if (this.#order !== order || !this.dialog.open) {
      write(find("#orders-problem"), error && `Order ${order.id}: ${error}`);
      return;
    }
    this.button.disabled = false;
    write(find("#change-problem"), error);
    if (!error) this.dialog.close();
  }

  #confirmCancelAll() {
    const orders = [...this.account.orders.values()];
    const symbols = [...new Set(orders.map(({ instrument }) => instrument))];
    const where = symbols.length > 3 ? `${grouped(symbols.length)} instruments` : symbols.join(", ");
    write(find("#confirm-text"), `Open orders: ${grouped(orders.length)} in ${where}.`);
    find("#confirm").showModal();
  }

  async #delete(path) {
    write(find("#orders-problem"), await this.gateway.request("DELETE", path).then(() => "", describe));
  }
}
