"""The page submits each order once, as displayed, and stays readable with long numbers. All tests share one venue."""

import json
from collections.abc import Iterator
from typing import Any

import pytest

from seriatim.engine import SetHalt
from tests.gateways.browser import CHROMIUM, Browser
from tests.gateways.market_venue import MarketVenue
from tests.gateways.page_scene import (
    BITCOIN,
    bitcoin_market,
    open_page,
    place,
    place_wide_orders,
    resize,
    run_operator_command,
)

pytestmark = [pytest.mark.system, pytest.mark.skipif(CHROMIUM is None, reason="chromium is not installed")]
SEND_BUTTON = "#ticket button"
WATCH_REQUESTS = """
window.sent = [];
window.overrides = [];
const real = fetch;
window.fetch = async (path, request) => {
  if (!request.method || request.method === "GET") return real(path, request);
  sent.push(`${request.method} ${path}`);
  const [reaches, status, body] = overrides.shift() ?? [true];
  const response = reaches && (await real(path, request));
  return status ? new Response(body, { status }) : response;
};
"""
"""Records mutating requests. An entry of `overrides` replaces a response, as a failing proxy would: it holds whether
the request reaches the gateway, and the status and body that the page gets.
"""


class Page:
    """The page, logged in, and its venue."""

    def __init__(self, browser: Browser, venue: MarketVenue) -> None:
        self.browser, self.venue = browser, venue

    def text(self, selector: str) -> str:
        return self.browser.run(f"document.querySelector({json.dumps(selector)}).innerText")

    def await_text(self, selector: str, text: str) -> None:
        self.browser.until(f"document.querySelector({json.dumps(selector)}).innerText.includes({json.dumps(text)})")

    def await_rows(self, count: int) -> None:
        self.browser.until(f"document.querySelectorAll('#orders tbody tr').length === {count}")

    def fill(self, **fields: str) -> None:
        for name, text in fields.items():
            self.browser.write(f"#ticket [name={name}]", text)

    def hold_enter(self) -> None:
        """Send the auto-repeat of a held Enter key."""
        key = {"key": "Enter", "windowsVirtualKeyCode": 13, "text": "\r"}
        self.browser.call("Input.dispatchKeyEvent", type="keyDown", autoRepeat=True, **key)

    def sent(self) -> list[str]:
        return self.browser.run("sent")

    def orders(self) -> list[dict[str, Any]]:
        return self.venue.web.request("GET", "/orders").body


@pytest.fixture(scope="module")
def shared(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Page]:
    folder = tmp_path_factory.mktemp("page")
    with bitcoin_market(folder) as venue, Browser(folder / "profile") as browser:
        yield Page(browser, venue)


@pytest.fixture
def page(shared: Page) -> Iterator[Page]:
    shared.venue.web.request("DELETE", "/orders")
    resize(shared.browser, 1440, 860)
    open_page(shared.browser, shared.venue)
    shared.browser.run(WATCH_REQUESTS)
    yield shared
    shared.browser.run("sessionStorage.clear()")
    assert shared.browser.problems == []


def test_a_double_click_or_a_held_enter_sends_one_order(page: Page):
    page.fill(price="60000", quantity="1")
    page.browser.click(SEND_BUTTON)
    page.await_text("#result", "is in the book")
    page.browser.click(SEND_BUTTON, count=2)
    page.browser.click(SEND_BUTTON)
    assert len(page.sent()) == 1
    page.fill(quantity="2")
    page.browser.press("Enter", 13, "\r")
    page.await_rows(2)
    page.await_text("#result", "is in the book")
    page.hold_enter()
    page.fill(price="60000.001", quantity="3")  # a refused order stays in the form
    page.browser.press("Enter", 13, "\r")
    page.browser.until("document.querySelector('#result.problem') !== null")
    page.hold_enter()
    page.browser.click(SEND_BUTTON, count=2)
    assert (len(page.sent()), len(page.orders())) == (3, 2)


def test_a_double_click_or_a_held_enter_cancels_one_order(page: Page):
    place_wide_orders(page.venue)
    page.await_rows(3)
    page.browser.click("#orders .cancel")
    page.await_rows(2)
    page.hold_enter()
    page.browser.click("#orders .cancel", count=2)
    assert len(page.sent()) == 1


def test_switching_instruments_clears_the_form(page: Page):
    page.browser.click("#ticket summary")
    page.fill(price="67000", quantity="1", stop_price="67100", display_quantity="0.5")
    page.browser.run("(choice => (choice.value = 'OAK', choice.onchange()))(document.querySelector('#instrument'))")
    assert page.browser.run("[...document.querySelectorAll('#ticket [inputmode]')].map((f) => f.value)") == [""] * 5
    assert (page.text(SEND_BUTTON).strip(), page.text("#value")) == ("Buy OAK", "")


def test_the_submit_button_shows_the_collapsed_order_terms(page: Page):
    page.browser.click("#ticket summary")
    page.fill(price="67200", quantity="1", stop_price="67100", display_quantity=".5", minimum_quantity="0.25")
    page.browser.click("[name=post_only]")
    page.browser.click("#ticket summary")
    expected = "Buy 1 BTC/USD at 67,200 stop 67,100 · display 0.5 · minimum 0.25 · post only"
    assert " ".join(page.text(SEND_BUTTON).split()) == expected


def test_the_value_is_exact_and_shown_before_the_order_is_sent(page: Page):
    page.fill(price="67000.07", quantity="98765.43210987")
    assert page.text("#value") == "Value 6,617,290,864.9415376909"
    page.fill(quantity="1,5")
    page.browser.click(SEND_BUTTON)
    assert (page.text("#value"), page.sent()) == ("", [])
    page.browser.run("document.querySelector('[value=market]').click()")
    page.fill(quantity="0.1")  # 0.07654322 at 67,002.50, the rest at 67,005.00
    page.browser.until("document.querySelector('#value').innerText === 'Value about 6,700.30864195'")
    page.fill(quantity="1000")
    assert page.text("#value").startswith("Value unknown")


def test_cancel_all_asks_for_confirmation(page: Page):
    place_wide_orders(page.venue)
    page.await_rows(3)
    page.browser.click("#cancel-all")
    assert page.text("#confirm-text") == "Open orders: 3 in BTC/USD."
    page.browser.press("Enter", 13, "\r")
    assert page.sent() == []
    page.browser.click("#cancel-all")
    page.browser.click("#confirm .main")
    page.await_rows(0)


@pytest.mark.parametrize(("status", "body"), [(201, '{"id": 1, "sta'), (502, "<h1>Bad Gateway</h1>"), (503, "")])
def test_an_order_whose_response_is_unreadable_is_placed_once(page: Page, status: int, body: str):
    throttled = [False, 429, '{"error": "too_many_requests", "message": "slow down"}']
    page.browser.run(f"overrides = {json.dumps([[True, status, body], throttled])}")
    page.fill(price="60000", quantity="1")
    for response in ("The outcome is unknown", "Slow down. The outcome is unknown", "is in the book"):
        page.browser.click(SEND_BUTTON)
        page.await_text("#result", response)
    assert len(page.orders()) == 1


def test_the_change_form_shows_the_order_and_amends_its_stop_price(page: Page):
    place(page.venue, "sell", "2", None, stop_price="60000")
    page.browser.click("#orders .change")
    assert page.text("#change-order") == "Sell 2 BTC/USD at market · stop 60,000.00"
    page.browser.write("#change [name=price]", "61000")
    assert page.text("#change-value") == "Value about 122,000"
    page.browser.click("#change .main")
    page.await_text("#orders tbody", "market\nstop 61,000.00")


def test_numbers_do_not_overlap_and_cancel_stays_in_view(page: Page):
    place_wide_orders(page.venue)
    page.await_rows(3)
    for width in (1920, 1440, 1210, 800, 390, 360):
        resize(page.browser, width, 860)
        gaps = page.browser.run(
            """[...document.querySelectorAll('#book [role=row]')].filter((row) => !row.hidden).flatMap((row) => {
              const texts = [...row.children].filter((cell) => cell.checkVisibility()).map((cell) => {
                const range = new Range();
                range.selectNodeContents(cell);
                return range.getBoundingClientRect();
              });
              const lefts = [...texts.slice(1).map(({ left }) => left), row.getBoundingClientRect().right];
              return texts.map(({ right }, index) => lefts[index] - right);
            })"""
        )
        assert min(gaps) >= 6, width
        overhang = page.browser.run(
            """Math.max(...[...document.querySelectorAll('#orders tbody :is(.cancel, .terms)')].map((each) =>
              each.getBoundingClientRect().right)) - document.querySelector('#orders').getBoundingClientRect().right"""
        )
        assert overhang <= 0, width
        assert page.browser.run("document.documentElement.scrollWidth") == width


def test_the_navigation_stays_in_place_while_the_header_fills(page: Page):
    texts = {
        "#last": "67,000.00",
        "#move": "+12.34 %",
        "#statistics dd": "67,000.00",
        "#phase": "continuous",
        "#state": "Connected",
    }
    for width in (1440, 1210, 1000, 780, 650, 500, 390, 360):
        resize(page.browser, width, 860)
        empty, filled = page.browser.run(
            f"""[false, true].map((isFilled) => {{
              for (const [selector, text] of Object.entries({json.dumps(texts)}))
                for (const each of document.querySelectorAll(selector)) each.textContent = isFilled ? text : "";
              return document.querySelector('nav').getBoundingClientRect().toJSON();
            }})"""
        )
        assert empty == filled, width


def test_a_halt_is_in_view_wherever_the_page_is_scrolled(page: Page):
    run_operator_command(page.venue, SetHalt(BITCOIN.id))
    try:
        page.await_text("#notice", "BTC/USD: trading is halted")
        for width in (1440, 390):
            resize(page.browser, width, 700)
            page.browser.run("scrollTo(0, document.body.scrollHeight)")
            box = page.browser.run("document.querySelector('#notice').getBoundingClientRect().toJSON()")
            assert 0 <= box["top"] < box["bottom"] < 700
            assert box["width"] == width
    finally:
        run_operator_command(page.venue, SetHalt(BITCOIN.id, on=False))
    page.browser.until("document.querySelector('#notice').innerText === ''")


def test_a_stale_book_is_cleared_and_stale_orders_are_marked(page: Page):
    page.venue.deployment.gateway.kill()
    try:
        page.await_text("#notice", "no market data")
        page.await_text("#orders .title", "Not up to date")
        page.browser.until("document.querySelector('#book .asks').innerText === ''")
    finally:
        page.venue.deployment.gateway.start()
    page.await_text("#book .asks", "67,002.50")
    page.browser.until("document.querySelector('#orders-stale').hidden")
