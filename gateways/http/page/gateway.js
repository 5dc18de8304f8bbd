// The page's client of the gateway: requests, and WebSockets that reconnect.

const TIMEOUT_MS = 15_000;
const PAUSE_MS = 500;
const PAUSE_MS_MAX = 5_000;
const REFUSED = 1008; // WebSocket close code: policy violation

/** Waits for `time` milliseconds. */
export const pause = (time) => new Promise((resolve) => setTimeout(resolve, time));

/** A failed request, with the gateway's error code and message. */
export class Problem extends Error {
  constructor(status, code, message) {
    super(message);
    this.status = status;
    this.code = code;
  }

  /** True if the outcome is unknown. Of the 5xx responses, only the gateway's own 503 means that nothing was done. */
  get isOutcomeUnknown() {
    return this.status === 0 || (this.status >= 500 && this.status !== 503);
  }
}

/** Sends requests with one API key. */
export class Gateway {
  constructor(key) {
    this.key = key;
  }

  /** Returns the response body, or throws a Problem. */
  async request(method, path, content, extraHeaders = {}) {
    let response;
    try {
      response = await fetch(path, {
        method,
        headers: { Authorization: `Bearer ${this.key}`, ...extraHeaders },
        body: content === undefined ? undefined : JSON.stringify(content),
        signal: AbortSignal.timeout(TIMEOUT_MS),
      });
    } catch {
      throw new Problem(0, "no_response", "the gateway does not respond");
    }
    const body = await response.json().catch(() => null);
    if (response.ok && body !== null && typeof body === "object") return body;
    if (!response.ok && typeof body?.message === "string") throw new Problem(response.status, body.error, body.message);
    // The response is truncated or comes from a proxy, so the request may have been executed.
    throw new Problem(0, "bad_response", `the response cannot be read (HTTP status ${response.status})`);
  }

  get(path) {
    return this.request("GET", path);
  }
}

/** A WebSocket that reconnects whenever it closes, until the gateway refuses it. */
export class Stream {
  #socket = null;
  #pause = PAUSE_MS;

  /**
   * `address()` and `greeting()` return the URL and the first message of each connection. `onMessage` gets each
   * message, and `refused` the reason if the gateway refuses this client. `closed` is called on every close.
   */
  constructor({ address, greeting, onMessage, refused = () => {}, closed }) {
    Object.assign(this, { address, greeting, onMessage, refused, closed });
    this.#open();
  }

  #open() {
    const socket = new WebSocket(this.address());
    this.#socket = socket;
    socket.onopen = () => socket.send(JSON.stringify(this.greeting()));
    socket.onmessage = ({ data }) => {
      this.#pause = PAUSE_MS;
      this.onMessage(JSON.parse(data));
    };
    socket.onclose = ({ code, reason }) => {
      this.closed();
      if (code === REFUSED) {
        this.refused(reason);
        return;
      }
      setTimeout(() => this.#open(), this.#pause);
      this.#pause = Math.min(2 * this.#pause, PAUSE_MS_MAX);
    };
  }

  /** Sends a message if the socket is open. Otherwise the next greeting carries the same request. */
  send(message) {
    if (this.#socket.readyState === WebSocket.OPEN) this.#socket.send(JSON.stringify(message));
  }
}
