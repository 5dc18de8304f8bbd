// DOM helpers that change as little as possible. Text is always inserted as text, never as HTML.

/** @param {string} selector @param {ParentNode} [within] @returns {any} */
export const find = (selector, within = document) => within.querySelector(selector);

/** Creates an element with these classes and this text. */
export function make(tag, classes = "", text = "") {
  const element = document.createElement(tag);
  if (classes) element.className = classes;
  if (text) element.textContent = text;
  return element;
}

/** Sets an element's text, unless it is unchanged. */
export function write(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

/**
 * Makes a double click or a held Enter act once. The repeat would send an order again, confirm the dialog that has just
 * opened, or cancel the order that has moved up into the place of a cancelled one.
 */
export function ignoreRepeats() {
  const ignore = (event) => {
    event.preventDefault();
    event.stopPropagation();
  };
  addEventListener("click", (event) => event.detail > 1 && event.target.closest("button") && ignore(event), true);
  addEventListener("keydown", (event) => event.repeat && event.key === "Enter" && ignore(event), true);
}

const due = new Set();

/** Schedules one call of `view.draw()` for the next animation frame. */
export function requestRedraw(view) {
  if (due.size === 0) requestAnimationFrame(drawAll);
  due.add(view);
}

function drawAll() {
  const views = [...due];
  due.clear();
  for (const view of views) view.draw();
}

/** The rows of a table, keyed by item. A changed item is a new object, so a row with the same item is not redrawn. */
export class Rows {
  /** `fill(row, item)` writes an item into its row, which is empty at first. */
  constructor(body, keyOf, fill) {
    this.body = body;
    this.keyOf = keyOf;
    this.fill = fill;
    this.rows = new Map();
  }

  /** Shows these items in their order, and no others. */
  show(items) {
    const keys = new Set(items.map(this.keyOf));
    for (const [key, row] of this.rows) if (!keys.has(key)) this.#remove(key, row);
    let next = this.body.firstElementChild;
    for (const item of items) {
      const row = this.#rowOf(item);
      if (row === next) next = next.nextElementSibling;
      else this.body.insertBefore(row, next);
    }
  }

  #rowOf(item) {
    const key = this.keyOf(item);
    if (!this.rows.has(key)) this.rows.set(key, make("tr"));
    const row = this.rows.get(key);
    if (row.item !== item) {
      row.item = item;
      this.fill(row, item);
    }
    return row;
  }

  /** Removes a row, and moves the keyboard focus to its neighbour. */
  #remove(key, row) {
    const focusedClass = row.contains(document.activeElement) && document.activeElement.className;
    const neighbour = row.nextElementSibling ?? row.previousElementSibling;
    row.remove();
    this.rows.delete(key);
    if (focusedClass) neighbour?.getElementsByClassName(focusedClass)[0]?.focus();
  }
}

/** Writes a row's cells, creating them on first use. Each cell is `[text, classes]`. */
export function cells(row, ...contents) {
  while (row.cells.length < contents.length) row.append(make("td", contents[row.cells.length][1]));
  contents.forEach(([text], index) => {
    write(row.cells[index], text);
  });
}
