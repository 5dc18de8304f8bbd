// The user's orders, executions and positions, from the gateway's private stream.

import { markBusted } from "./busts.js";
import { cells, requestRedraw, find, make, Rows, write } from "./dom.js";
import { amountText, grouped, quantityText, sideOf, timeOf } from "./format.js";
import { Stream } from "./gateway.js";
import { conditions, IN_FORCE } from "./terms.js";

const EXECUTIONS_MAX = 200;
const START = "0-0"; // the cursor before the first event
const GONE = 410;
const ROWS_MAX = 200;
const POSITIONS_THROTTLE_MS = 500;

/** The state of the API key's account. */
export class Account {
  /** `onRefused` is called if the gateway no longer accepts the key. */
  constructor(gateway, funds, onRefused) {
    this.funds = funds;
    this.gateway = gateway;
    this.views = [];
    this.orders = new Map();
    this.executions = [];
    this.positions = [];
    this.cursor = START;
    this.positionsTimer = 0;
    this.isStale = false;
    this.wasRestored = false;
    this.#openStream(onRefused);
  }

  #openStream(onRefused) {
    this.stream = new Stream({
      address: () => new URL(`stream?cursor=${this.cursor}`, location.href.replace(/^http/, "ws")).href,
      greeting: () => {
        this.hasSnapshot = false;
        return { key: this.gateway.key };
      },
      onMessage: (message) => this.#onMessage(message),
      refused: (reason) => {
        if (reason !== "history_changed") return onRefused();
        Object.assign(this, { cursor: START, executions: [], wasRestored: true });
        this.#openStream(onRefused);
      },
      closed: () => {
        this.isStale = true;
        this.views.forEach(requestRedraw);
      },
    });
  }

  /** Applies a message. The first starts the snapshot of live orders; later ones continue it or carry updates. */
  #onMessage({ cursor, orders, executions }) {
    if (!this.hasSnapshot) this.orders.clear();
    for (const order of orders) {
      if (order.status === "open") this.orders.set(order.id, order);
      else this.orders.delete(order.id);
    }
    if (executions.length) {
      this.executions = markBusted([...executions.toReversed(), ...this.executions].slice(0, EXECUTIONS_MAX));
    }
    if (executions.length || !this.hasSnapshot) this.loadPositions();
    this.funds.refresh();
    this.hasSnapshot = true;
    this.isStale = false;
    this.cursor = cursor;
    this.views.forEach(requestRedraw);
  }

  loadPositions() {
    this.positionsTimer ||= setTimeout(
      async () => {
        this.positionsTimer = 0;
        try {
          this.positions = await this.gateway.get("positions");
        } catch ({ status }) {
          if (status === GONE) this.positions = null;
          else this.loadPositions();
        }
        this.views.forEach(requestRedraw);
      },
      this.hasSnapshot ? POSITIONS_THROTTLE_MS : 0,
    );
  }

  /** The prices of the live orders in an instrument, by side. */
  prices(symbol) {
    const bySide = { buy: new Set(), sell: new Set() };
    for (const { instrument, side, price } of this.orders.values()) if (instrument === symbol) bySide[side].add(price);
    return bySide;
  }
}

/** The panel with live orders. `actions` has the handlers of their buttons. */
export class Orders {
  constructor(account, actions) {
    this.account = account;
    this.actions = actions;
    this.rows = new Rows(
      find("#orders tbody"),
      (order) => order.id,
      (row, order) => this.#fill(row, order),
    );
  }

  #fill(row, order) {
    const { price, stop_price: stop } = order;
    row.className = order.side;
    row.title = conditions(order);
    cells(
      row,
      [order.instrument, ""],
      [sideOf(order), "side"],
      [`${price ? grouped(price) : "market"}${stop ? `\nstop ${grouped(stop)}` : ""}`, "numeric terms"],
      [quantityText(order.left), "numeric"],
      [quantityText(order.filled), "numeric wide"],
      [IN_FORCE[order.time_in_force], "wide"],
      [timeOf(order.time), "numeric wide"],
    );
    if (row.cells.length < 8) row.append(this.#buttons(row));
  }

  #buttons(row) {
    const cell = make("td", "actions");
    for (const [name, label] of [
      ["change", "Change"],
      ["cancel", "Cancel"],
    ]) {
      const button = make("button", `quiet ${name}`, label);
      button.ariaLabel = `${label} order ${row.item.id}`;
      button.onclick = () => this.actions[name](row.item);
      cell.append(button);
    }
    return cell;
  }

  draw() {
    const orders = [...this.account.orders.values()].reverse();
    this.rows.show(orders.slice(0, ROWS_MAX));
    write(find("#orders-count"), orders.length ? grouped(orders.length) : "");
    find("#orders-stale").hidden = !this.account.isStale;
    find("#cancel-all").disabled = !orders.length && !this.account.isStale;
    find("#orders .empty").hidden = orders.length > 0;
  }
}

/** The panel with executions. */
export class Executions {
  constructor(account) {
    this.account = account;
    this.executions = new Rows(
      find("#executions tbody"),
      (execution) => execution.number,
      (row, execution) => {
        row.className = execution.busted ? "busted" : execution.side;
        row.title = execution.busted ? "The venue has busted this trade" : "";
        cells(
          row,
          [execution.instrument, ""],
          [sideOf(execution), "side"],
          [grouped(execution.price), "numeric"],
          [quantityText(execution.quantity), "numeric"],
          [amountText(execution.fee ?? ""), "numeric funds"],
          [String(execution.order_id), "numeric wide"],
          [timeOf(execution.time), "numeric"],
        );
      },
    );
  }

  draw() {
    const { executions } = this.account;
    find("#restored").hidden = !this.account.wasRestored;
    this.executions.show(executions);
    find("#executions .empty").hidden = executions.length > 0;
  }
}
