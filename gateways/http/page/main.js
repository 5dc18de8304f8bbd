// The page's entry point: login, assembly of the panels, and the connection status.

import { Account, Executions, Orders } from "./account.js";
import { Book } from "./book.js";
import { Changes } from "./changes.js";
import { Chart } from "./chart.js";
import { Controls } from "./controls.js";
import { find, ignoreRepeats, requestRedraw, write } from "./dom.js";
import { sentence } from "./format.js";
import { Balances, Funds } from "./funds.js";
import { Gateway, pause } from "./gateway.js";
import { History } from "./history.js";
import { InstrumentSelector, instruments } from "./instruments.js";
import { Market } from "./market.js";
import { Markets, Tickers } from "./markets.js";
import { Positions } from "./positions.js";
import { Ticket } from "./ticket.js";
import { Headline, Trades } from "./trades.js";
import { OperatorView } from "./operator.js";

const STORED_KEY = "key";
const POLL_MS = 2_000;
const TIMEOUT_MS = 5_000;
const VIEWS = ["trading", "history", "venue"];

/** Polls and shows the connection status for as long as the page is open. */
async function pollStatus() {
  const state = find("#state");
  for (;;) {
    const response = await fetch("ready", { signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(() => null);
    const problem = response
      ? "The venue is unreachable. Orders are refused meanwhile."
      : "The gateway does not respond.";
    state.className = response?.ok ? "" : "problem";
    write(state, response?.ok ? "Connected" : problem);
    await pause(POLL_MS);
  }
}

/** Creates and connects the trading panels. */
function createPanels(gateway, tickers, listed) {
  const market = new Market(gateway);
  const funds = new Funds(gateway);
  const account = new Account(gateway, funds, () => location.reload());
  const ticket = new Ticket(gateway, market, funds);
  const positions = new Positions(account, tickers, funds);
  funds.views.push(new Balances(funds), ticket, positions);
  const chart = new Chart(market);
  const book = new Book(market, account, (price) => ticket.choose(price));
  market.views.push(new Headline(market), book, chart, new Trades(market), ticket);
  account.views.push(new Orders(account, new Changes(gateway, account)), new Executions(account), positions, book);
  const selector = find("#instrument");
  const markets = new Markets(tickers, selector);
  tickers.views.push(markets, positions);
  const selection = new InstrumentSelector(gateway, selector, {
    onSelect: (instrument) => {
      market.follow(instrument);
      chart.clear();
      book.clear();
      ticket.clear();
      requestRedraw(markets);
    },
    onRefresh: (current) => {
      funds.onInstruments(current);
      account.loadPositions();
      requestRedraw(markets);
    },
    warn: (text) => ticket.warn(text),
  });
  market.onRetired = (symbol, renamedTo) => {
    ticket.clear(); // the symbol may already mean another instrument
    selection.retire(symbol, renamedTo);
  };
  selection.poll(listed);
  new History(gateway);
}

/** Logs in with an API key. Throws a Problem if the gateway refuses it. */
async function logIn(key) {
  const gateway = new Gateway(key);
  const { scopes } = await gateway.get("key");
  sessionStorage.setItem(STORED_KEY, key);
  find("#login").hidden = true;
  find("#app").hidden = false;
  find("#entry").hidden = !scopes.includes("trade");
  find("#to-venue").hidden = !scopes.includes("operate");
  find("#to-history").hidden = !scopes.includes("read");
  pollStatus();
  const tickers = new Tickers(gateway);
  if (scopes.includes("administer")) tickers.views.push(new Controls(gateway, tickers));
  if (scopes.includes("operate")) new OperatorView(gateway);
  if (scopes.includes("read")) createPanels(gateway, tickers, await instruments(gateway));
  else location.hash = "#/venue";
}

function showLogin(problem) {
  sessionStorage.removeItem(STORED_KEY);
  find("#app").hidden = true;
  find("#login").hidden = false;
  write(find("#login-problem"), problem);
  find("#key").focus();
}

function showView() {
  const wanted = location.hash.slice(2);
  const shown = VIEWS.includes(wanted) ? wanted : VIEWS[0];
  for (const name of VIEWS) {
    find(`#${name}`).hidden = name !== shown;
    find(`nav a[href="#/${name}"]`).ariaCurrent = name === shown ? "page" : null;
  }
}

const tryLogIn = (key) => logIn(key).catch((problem) => showLogin(sentence(problem.message)));

ignoreRepeats();
find("#login").onsubmit = async (event) => {
  event.preventDefault();
  const button = find("#login button");
  button.disabled = true;
  await tryLogIn(find("#key").value.trim());
  button.disabled = false;
};
find("#logout").onclick = () => {
  sessionStorage.removeItem(STORED_KEY);
  location.reload();
};
addEventListener("hashchange", showView);
showView();
const savedKey = sessionStorage.getItem(STORED_KEY);
if (savedKey) tryLogIn(savedKey);
else showLogin("");
