// The operator's controls: halting and resuming trading, and disabling and enabling a user.

import { find, write } from "./dom.js";
import { grouped, sentence } from "./format.js";

const SYMBOLS_NAMED_MAX = 10;
const ACTIONS = {
  halt: { done: "Halted", effect: "New orders are rejected. Resting orders stay and can be cancelled." },
  resume: { done: "Resumed", effect: "Trading continues in the phase that was last set or scheduled." },
  disable: { done: "Disabled", effect: "Its logons end on every route. Orders stay, unless cancelled on disconnect." },
  enable: { done: "Enabled", effect: "It can log on and trade again. A kill switch on it is lifted too." },
};

/** The controls. Each action asks for confirmation. */
export class Controls {
  constructor(gateway, tickers) {
    this.gateway = gateway;
    this.tickers = tickers;
    find("#controls").hidden = false;
    find("#halt").onsubmit = (event) => {
      const instrument = event.target.elements.instrument.value.trim();
      this.#confirm(event, instrument || "all instruments", instrument ? { instrument } : { all: true });
    };
    find("#access").onsubmit = (event) => {
      const { kind, target } = event.target.elements;
      const name = target.value.trim();
      this.#confirm(event, `${kind.value === "key" ? "the owner of key" : "user"} ${name}`, { [kind.value]: name });
    };
  }

  #confirm(event, subject, body) {
    event.preventDefault();
    const { value: action, textContent: verb } = event.submitter;
    const dialog = find("#confirm-control");
    write(find("h2", dialog), `${verb} ${subject}?`);
    write(find("p", dialog), ACTIONS[action].effect);
    write(find(".main", dialog), verb);
    find(".main", dialog).onclick = () => this.#send(action, subject, body);
    dialog.showModal();
  }

  async #send(action, subject, body) {
    const show = (text, classes) => Object.assign(find("#control-result"), { textContent: text, className: classes });
    show("Sending…", "hint");
    try {
      const { sessions } = await this.gateway.request("POST", `admin/${action}`, body);
      const warning = sessions === 0 ? " That name has never logged on; check its spelling." : "";
      show(`${ACTIONS[action].done} ${subject}.${warning}`, warning && "warning");
    } catch ({ isOutcomeUnknown, message }) {
      show(isOutcomeUnknown ? "The outcome is unknown. It is safe to repeat this." : sentence(message), "problem");
    }
  }

  draw() {
    const tickers = [...this.tickers.bySymbol.values()];
    const halted = tickers.filter(({ phase }) => phase === "halt").map(({ instrument }) => instrument);
    const names = halted.length > SYMBOLS_NAMED_MAX ? `${grouped(halted.length)} instruments` : halted.join(", ");
    write(find("#halted"), tickers.length ? names && `Halted: ${names}` : "Without market data, halts are not shown.");
  }
}
