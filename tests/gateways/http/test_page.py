"""The HTTP gateway's page in a real browser, against a complete venue."""

import os
import signal
from collections.abc import Iterator
from contextlib import suppress
from decimal import Decimal
from email.message import Message
from pathlib import Path
from urllib.request import urlopen

import pytest

from seriatim.client import administer
from seriatim.cluster.config import load_cluster
from seriatim.engine import (
    AmendInstrument,
    Asset,
    BustTrade,
    DelistInstrument,
    Deposit,
    FundedInstrument,
    Instrument,
    SetInstrumentRules,
    tenant_owner,
)
from seriatim.gateways.fix.client import FixClient
from seriatim.gateways.http.page import PAGE_DIR
from seriatim.gateways.http.schema import Interval
from seriatim.venue.supervisor.helpers import freeze
from tests.gateways.browser import CHROMIUM, Browser, log_in
from tests.gateways.http_venue import KEYS, HttpClient, http_venue
from tests.gateways.market_venue import MarketVenue, market
from tests.gateways.page_scene import BITCOIN, SCREENS, coin_market, place, resize, run_operator_command, select
from tests.tools.processes import subcommands
from tests.venue import Up
from tests.waiting import TIMEOUT_S, wait_for

pytestmark = pytest.mark.system

ORDER_ROWS_TEXT = "[...document.querySelectorAll('#orders tbody tr')].map((row) => row.innerText).join()"


@pytest.fixture(scope="module")
def shared_browser(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Browser]:
    if CHROMIUM is None:
        pytest.skip("chromium is not installed")
    with Browser(tmp_path_factory.mktemp("profile")) as browser:
        yield browser


@pytest.fixture
def browser(shared_browser: Browser) -> Iterator[Browser]:
    yield shared_browser
    problems = shared_browser.problems
    shared_browser.replace_page()
    assert problems == []


@pytest.fixture(scope="module")
def venue(tmp_path_factory: pytest.TempPathFactory) -> Iterator[MarketVenue]:
    """A venue whose first instrument is OAK."""
    with market(tmp_path_factory.mktemp("venue")) as venue:
        yield venue


def enter(browser: Browser, price: str, quantity: str) -> None:
    """Enter an order with the keyboard, once the previous one has its response."""
    browser.until("!document.querySelector('#ticket button').disabled")
    browser.write("[name=price]", price)
    browser.write("[name=quantity]", quantity)
    browser.press("Enter", 13, "\r")


@pytest.mark.timeout(300)
def test_the_operator_sees_the_members_and_a_change_of_leader(tmp_path: Path, browser: Browser):
    def rows() -> dict[str, list[str]]:
        texts = "[...row.cells].map((cell) => cell.textContent)"
        found = browser.run(f"[...document.querySelectorAll('#members tbody tr')].map((row) => {texts})")
        return {member: cells for member, *cells in found}

    def leader_after(term: int) -> tuple[str, int] | None:
        summary = browser.run("document.querySelector('#members p').textContent")
        leaders = ((member, int(cells[2])) for member, cells in rows().items() if cells[:2] == ["leader", "running"])
        return next((each for each in leaders if each[1] > term and summary == f"Member {each[0]} leads."), None)

    with Up(folder := tmp_path / "venue", "--nodes", "3") as venue:
        log_in(browser, venue.ports["http"], venue.locations["key"])
        resize(browser, *SCREENS["desktop"])
        browser.click("#to-venue")
        browser.until("document.querySelector('#members')?.checkVisibility()")
        leader, term = wait_for(lambda: leader_after(0))
        wait_for(lambda: sorted(cells[0] for cells in rows().values()) == ["follower", "follower", "leader"])
        browser.until("document.querySelector('#venue .tables').innerText.includes('stamped')")
        pids = Path(f"/proc/{venue.process.pid}/task/{venue.process.pid}/children").read_text().split()
        [pid] = [int(pid) for pid in pids if f"--member\0{leader}\0" in Path(f"/proc/{pid}/cmdline").read_text()]
        os.kill(pid, signal.SIGSTOP)
        try:
            wait_for(lambda: leader_after(term) and rows()[leader][:2] == ["–", "stalled"])
            wait_for(lambda: rows()[leader][3] != "0")
            browser.screenshot(tmp_path / "members.png")
        finally:
            with suppress(ProcessLookupError):  # on a slow machine, `seriatim up` has restarted it by now
                os.kill(pid, signal.SIGCONT)
        for member in load_cluster(folder / "cluster.toml").members:
            member.key.unlink()
        browser.until("document.querySelector('#members p').textContent.includes('cannot be queried')")
        assert rows() == {}


@pytest.mark.parametrize("restarts", [pytest.param(0, marks=pytest.mark.smoke), 2])
@pytest.mark.timeout(300)
def test_the_page_trades_with_a_fix_client_and_survives_a_node_restart(tmp_path: Path, browser: Browser, restarts: int):
    with Up(tmp_path / "venue") as venue:
        log_in(browser, venue.ports["http"], venue.locations["key"])
        enter(browser, "50.25", "3")
        browser.until(f"{ORDER_ROWS_TEXT}.includes('50.25')")
        browser.until("document.querySelector('#book .own')?.innerText.includes('50.25')")
        with FixClient("127.0.0.1", venue.ports["fix"], sender="DESK", target="SERIATIM") as client:
            client.send("D", {11: "1", 55: "OAK", 54: 2, 38: 3, 40: 2, 44: "50.25", 60: "20261224-10:00:00"})
            browser.until("document.querySelector('#executions tbody')?.innerText.includes('50.25')")
        browser.until(f"!{ORDER_ROWS_TEXT}")
        browser.until("document.querySelector('#trades tbody').innerText.includes('50.25')")
        browser.until("document.querySelector('#positions tbody').innerText.includes('3')")
        enter(browser, "50.10", "2")
        browser.until(f"{ORDER_ROWS_TEXT}.includes('50.10')")
        browser.run("document.querySelector('[name=self_trade_prevention]').value = 'cancel_newest'")
        browser.run("document.querySelector('[name=side][value=sell]').click()")
        enter(browser, "50.10", "2")
        browser.until("document.querySelector('#result').innerText.includes('0 of 2 traded, the rest is cancelled')")
        browser.click("#orders .cancel")
        browser.until(f"!{ORDER_ROWS_TEXT}")
        browser.run("location.hash = '#/venue'")
        browser.until("document.querySelector('#venue .tables').innerText.includes('live orders')")
        for _ in range(restarts):
            freeze(venue.process)  # the supervisor would restart the node before the page notices
            os.kill(subcommands(venue.process.pid)["node"], signal.SIGKILL)
            browser.until("document.querySelector('#state').innerText.startsWith('The venue is unreachable')")
            venue.process.send_signal(signal.SIGCONT)
            browser.until("document.querySelector('#state').innerText === 'Connected'")


def test_symbols_are_escaped_and_the_page_fits_a_phone(tmp_path: Path, browser: Browser):
    with http_venue(tmp_path) as (deployment, web):
        deployment.define(2, "<b>ELM</b>")
        browser.call("Emulation.setDeviceMetricsOverride", width=390, height=844, deviceScaleFactor=2, mobile=True)
        log_in(browser, web.port, KEYS["viewer"])
        assert "<b>ELM</b>" in browser.run("document.querySelector('#instrument').innerText")
        assert browser.run("document.querySelector('b')") is None
        assert not browser.run("document.querySelector('#entry').checkVisibility()")
        assert browser.run("document.documentElement.scrollWidth") == 390


def test_a_new_instrument_can_be_chosen_without_a_reload(tmp_path: Path, browser: Browser):
    with http_venue(tmp_path) as (deployment, web):
        log_in(browser, web.port, KEYS["viewer"])
        deployment.define(2, "ASH")
        select = "document.querySelector('#instrument')"
        browser.until(f"[...{select}.options].map(({{ value }}) => value).join() === 'ASH,OAK'")
        assert browser.run(f"{select}.value") == "OAK", "the selection is kept"
        browser.run(f"{select}.value = 'ASH', {select}.onchange()")
        assert browser.run("sessionStorage.getItem('instrument')") == "ASH"


def trade(venue: MarketVenue, count: int, price: str = "50.25") -> None:
    """Make `count` trades of one lot each, and wait until the gateway has them."""
    count_before = len(venue.query("OAK/trades").body)
    for side, who in (("buy", "alice"), ("sell", "bob")):
        orders = [{"instrument": "OAK", "side": side, "quantity": 1, "price": price}] * count
        assert venue.web.request("POST", "/orders", orders, who=who).status == 201
    wait_for(lambda: len(venue.query("OAK/trades").body) == count_before + count)


def test_the_chart_shows_earlier_and_live_trades(browser: Browser, venue: MarketVenue):
    def await_last_bar() -> None:
        """Wait until the page's last bar matches the gateway's."""
        last = venue.query(f"OAK/bars?interval={interval}").body["bars"][-1]
        browser.until(f"document.querySelector('#bar').innerText.endsWith('C 50.25  V {last['volume']}')")

    trade(venue, 90)  # the stream begins with the last 50
    log_in(browser, venue.web.port, KEYS["viewer"])
    select = "document.querySelector('#interval')"
    assert browser.run(f"[...{select}.options].map(({{ value }}) => Number(value))") == list(Interval)
    for interval in Interval:
        browser.run(f"{select}.value = {interval}, {select}.onchange()")
        await_last_bar()
        trade(venue, 3)
        await_last_bar()
    trade(venue, 1, "50.30")
    browser.until("document.querySelector('#bar').innerText.includes('C 50.30')")
    with venue.deployment.operator() as operator:
        administer(operator, BustTrade(venue.query("OAK/trades").body[-1]["trade_id"]))
    browser.until("document.querySelector('#bar').innerText.includes('C 50.25')")


def test_at_any_width_trades_are_not_clipped_and_panels_fill_the_page(browser: Browser, venue: MarketVenue):
    def boxes(selector: str) -> list[dict[str, float]]:
        """Return the bounding boxes of the matching elements."""
        elements = f"[...document.querySelectorAll('{selector}')]"
        return browser.run(f"{elements}.map((each) => each.getBoundingClientRect().toJSON())")

    trade(venue, 1, "12900.25")
    for who in ("alice", "viewer"):  # with and without the scope `trade`
        log_in(browser, venue.web.port, KEYS[who])
        browser.until("document.querySelector('#trades tbody').innerText.includes('12,900.25')")
        for width in (1400, 1000, 500, 390):
            size = {"width": width, "height": 900, "deviceScaleFactor": 1}
            browser.call("Emulation.setDeviceMetricsOverride", **size, mobile=False)
            [panel], times = boxes("#trades"), boxes("#trades .time")
            assert max(time["right"] for time in times) <= panel["right"], (who, width)
            total_area, *parts = (box["width"] * box["height"] for box in boxes("#trading, #trading > section"))
            assert sum(parts) > 0.98 * total_area, (who, width)
        browser.run("sessionStorage.clear()")


def await_text(browser: Browser, selector: str, text: str) -> None:
    browser.until(f"document.querySelector({selector!r}).innerText.replace(/\\s+/g, ' ').includes({text!r})")


def test_the_page_shows_markets_profit_and_history(browser: Browser, venue: MarketVenue):
    venue.deployment.define(2, "YEW")
    venue.wait_until_published()
    for side, other_side, quantity, price in (("buy", "sell", 5, "10.00"), ("sell", "buy", 2, "9.50")):
        venue.web.order(side, quantity, price, instrument="YEW", client_order_id="<b>mine</b>")
        venue.web.order(other_side, quantity, price, instrument="YEW", who="bob")
    missed = {"instrument": "YEW", "side": "buy", "quantity": 1, "price": 1, "time_in_force": "ioc"}
    venue.web.request("POST", "/orders", [missed] * 100)
    log_in(browser, venue.web.port, KEYS["alice"])
    await_text(browser, "#positions", "YEW 3 10.00 −1.50 −1.00")
    browser.write("#markets input", "ye")
    await_text(browser, "#markets", "Day YEW 9.50 −5.00 %")
    browser.click("#markets button")
    await_text(browser, "#last", "9.50")
    browser.click("#to-history")
    browser.click("#older")
    await_text(browser, "#history", "YEW Sell 9.50 2 2 9.50 filled")
    browser.run(
        "(({ kind }) => (kind.value = 'executions', kind.form.onchange()))(document.querySelector('#history form'))"
    )
    await_text(browser, "#history", "YEW Buy 10.00 5 maker")
    await_text(browser, "#history", "<b>mine</b>")


def test_the_page_follows_its_instrument_through_a_rename_a_bust_and_a_delisting(browser: Browser, venue: MarketVenue):
    def select_and_quote(symbol: str, price: str) -> None:
        venue.wait_until_published()  # the stream refuses a symbol that it does not have yet
        await_text(browser, "#phase", "continuous")  # the panels move when the phase notice disappears
        browser.click(f"#markets [title={symbol}] button")
        wait_for(lambda: venue.web.order("buy", 1, price, instrument=symbol, who="bob").status == 201)
        await_text(browser, "#book", price)

    venue.deployment.define(20, "PINE")
    resize(browser, *SCREENS["desktop"])  # stacked panels move while the orders and positions load
    log_in(browser, venue.web.port, KEYS["alice"])
    select_and_quote("PINE", "7.01")
    venue.web.order("buy", 2, "9.00", instrument="PINE", who="bob")
    venue.web.order("sell", 1, "9.00", instrument="PINE")
    venue.web.order("sell", 2, "7.01", instrument="PINE")
    with venue.deployment.operator() as operator:
        administer(operator, AmendInstrument(20, Instrument(21, "PINES", Decimal("0.02"), Decimal(1))))
        await_text(browser, "#entry", "PINE was renamed to PINES.")
        await_text(browser, "#statistics", "High 9.00 Low 7.01 Volume 3")
        await_text(browser, "#bar", "C 7.01")
        administer(operator, BustTrade(venue.query("PINES/trades").body[-1]["trade_id"]))
        await_text(browser, "#statistics", "High 9.00 Low 9.00 Volume 2")
        await_text(browser, "#bar", "C 9.00")
        await_text(browser, "#positions", "PINES −2 9.00 0.00 0.00")
        for panel in "#trades", "#executions":
            struck = f"[...document.querySelectorAll('{panel} .busted')]"
            browser.until(f"{struck}.filter((row) => row.innerText.includes('7.01')).length === 2")
        select_and_quote("PINES", "7.02")
        administer(operator, DelistInstrument(21))
        administer(operator, Instrument(22, "PINES", Decimal("0.02"), Decimal(1)))
    await_text(browser, "#entry", "PINES was renamed or delisted.")
    assert "7.02" not in browser.run("document.querySelector('#book').innerText")
    select_and_quote("PINES", "3.00")
    await_text(browser, "#statistics", "Volume 0")
    await_text(browser, "#positions", "PINES (delisted) −2 9.00 – 0.00")
    assert browser.run("document.querySelector('#trades tbody').rows.length") == 0


def test_the_operator_halts_resumes_disables_and_enables(browser: Browser, venue: MarketVenue):
    venue.web.request("GET", "/orders", who="bob")
    log_in(browser, venue.web.port, KEYS["admin"])
    browser.click("#to-venue")
    browser.write("#halt input", "OAK")
    browser.write("#access input", "bob")
    browser.run("document.querySelector('#access select').value = 'key'")
    for action, text, status in (
        ("halt", "Halted: OAK", 409),
        ("resume", "Resumed OAK", 201),
        ("disable", "Disabled the owner of key bob", 403),
        ("enable", "Enabled", 201),
    ):
        browser.click(f"#controls [value={action}]")
        browser.click("#confirm-control .main")
        await_text(browser, "#controls", text)
        await_text(browser, "#phase", "halt" if action == "halt" else "continuous")  # the notice moves the controls
        wait_for(lambda status=status: venue.web.order("buy", 1, "1.00", who="bob").status == status)


def headers_of(web: HttpClient, path: str) -> Message:
    with urlopen(f"http://127.0.0.1:{web.port}{path}", timeout=TIMEOUT_S) as response:
        return response.headers


def test_the_page_has_security_headers_and_is_cacheable(venue: MarketVenue):
    web = venue.web
    assert "default-src 'none'" in headers_of(web, "/")["content-security-policy"]
    assert {headers_of(web, f"/page/{path.name}")["x-content-type-options"] for path in PAGE_DIR.iterdir()} == {
        "nosniff"
    }
    cached = web.request(
        "GET", "/page/main.js", who="", headers={"If-None-Match": headers_of(web, "/page/main.js")["etag"]}
    )
    assert (cached.status, cached.body) == (304, None)
    assert web.request("GET", "/page/..%2fkeys.py", who="").status == 404


def test_the_ticket_predicts_the_venues_fee_and_hold_and_balances_stay_current(tmp_path: Path, browser: Browser):
    def shows(selector: str, text: str) -> None:
        browser.until(f"document.querySelector('{selector}').innerText.replace(/\\s+/g, ' ').includes('{text}')")

    alice, bob = tenant_owner("http alice"), tenant_owner("http bob")
    with market(tmp_path) as venue, venue.deployment.operator() as operator:
        log_in(browser, venue.web.port, KEYS["alice"])
        assert not browser.run("/Fee|Balances|Available/.test(document.body.innerText)")
        for command in (
            Asset("BTC", 8),
            Asset("USD", 10),
            FundedInstrument(BITCOIN, "BTC", "USD", "-0.0001", "0.0015", "0.002"),
            Deposit("bank", 1, bob, "BTC", 1_000),
        ):
            administer(operator, command)
        browser.run("sessionStorage.setItem('instrument', 'BTC/USD')")
        resize(browser, *SCREENS["desktop"])
        shows("#summary", "BTC/USD")
        enter(browser, "67000.01", "123.45678901")
        shows("#result", "Insufficient funds: not enough USD")
        shows("#value", "Value 8,271,606.0982378901 USD")
        shows("#costs", "Taker fee 0.15% 12,407.40… USD Maker fee −0.01% −827.160… USD")
        shows("#costs", "Holds 8,288,149.31… USD")
        shows("#costs .problem", "Available 0 USD")
        administer(operator, Deposit("bank", 2, alice, "USD", "8288149.3104343658"))
        shows("#costs", "Available 8,288,149.31… USD")
        assert browser.run("document.querySelector('#costs .problem')") is None
        enter(browser, "67000.01", "123.45678901")
        shows("#balances", "USD 8,288,149.31… 8,288,149.31… 0")
        assert "held 8,288,149.3104343658," in browser.run("document.querySelector('#balances tbody').innerHTML")
        browser.click("#orders .cancel")
        shows("#balances", "USD 8,288,149.31… 0 ")
        place(venue, "sell", "200", "67000.01", who="bob")
        enter(browser, "67000.01", "123.45678901")
        shows("#executions", "12,407.4091473568")
        shows("#balances", "BTC 123.45678901 0 ")
        browser.write("[name=quantity]", "0.5")
        for size in SCREENS.values():
            resize(browser, *size)
            assert browser.run("document.documentElement.scrollWidth") <= size[0]
            assert browser.run(
                "(it => it.scrollWidth <= it.clientWidth)(document.querySelector('#executions .scroll'))"
            )
        browser.click("[name=kind][value=market] + span")
        shows("#costs", "Taker fee 0.15% ≈ 50.2500… USD Needs ≈ 33,567.00… USD")
        browser.click("[name=side][value=sell] + span")
        shows("#costs", "Holds 0.50 BTC Available 123.45678901 BTC")
        browser.click("#to-history")
        shows("#history", "12,407.4091473568")


def test_the_page_fits_a_cheap_coin_and_agrees_with_the_money(tmp_path: Path, browser: Browser):
    def assert_fits(panels: str) -> None:
        for size in SCREENS.values():
            resize(browser, *size)
            elements = f"[...document.querySelectorAll('html, :is({panels}) .scroll')]"
            assert browser.run(f"{elements}.every((it) => it.scrollWidth <= it.clientWidth)"), size

    with coin_market(tmp_path) as venue:
        log_in(browser, venue.web.port, KEYS["alice"])
        browser.run("""{
          const { prototype } = CanvasRenderingContext2D, { fillText } = prototype;
          window.labels = [];
          prototype.fillText = function (text, x, y) {
            if (text === "0.0000123474") labels.push(x + this.measureText(text).width <= this.canvas.clientWidth);
            fillText.call(this, text, x, y);
          };
        }""")
        select(browser, "SHIB/USD")
        await_text(browser, "#positions", "BTC/USD 0.25 sold 67,000.00 33.50 – −33.50")
        await_text(browser, "#positions", "SHIB/USD 60,000,000 0.0000123400 3.4558 0.444 −3.1598")
        await_text(browser, "#executions", "67,000.00 0.25 33.50")
        await_text(browser, "#balances", "Withdrawal pending: 2,500 USD")
        browser.until("labels.length")
        assert_fits("#balances, #positions, #executions, #markets")
        assert all(browser.run("labels"))
        browser.click("#to-statement")
        await_text(browser, "#history", "bank #1 Deposit USD +100,000 100,000")
        await_text(browser, "#history", "Fee USD −33.50 116,716.50")
        assert_fits("#history")


def test_the_ticket_sends_no_order_below_a_minimum(browser: Browser, tmp_path: Path):
    with market(tmp_path) as venue:
        run_operator_command(venue, SetInstrumentRules(instrument=1, order_quantity_min=5, order_value_min=10))
        venue.wait_until_published()
        log_in(browser, venue.web.port, KEYS["alice"])
        for quantity, result in ("4", "minimum quantity is 5"), ("9", "minimum value is 0.1"), ("10", "is in the book"):
            enter(browser, "0.01", quantity)
            await_text(browser, "#result", result)
        await_text(browser, "#costs", "Minimum quantity 5 Minimum value 0.1")
