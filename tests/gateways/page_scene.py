"""A market with realistically long numbers for the web page: BTC/USD at 67,000 with eight-decimal lots, next to OAK.

`python -m tests.gateways.page_scene FOLDER` saves desktop and phone screenshots, before and during a halt, and of a
funded venue with a very cheap coin.
"""

import math
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from decimal import Decimal
from pathlib import Path
from typing import Any

from seriatim import administer
from seriatim.engine import Asset, Deposit, FundedInstrument, Instrument, SetHalt, Withdraw, tenant_owner
from tests.gateways.browser import Browser
from tests.gateways.http_venue import KEYS
from tests.gateways.market_venue import MarketVenue, market

BITCOIN = Instrument(2, "BTC/USD", Decimal("0.01"), Decimal("0.00000001"))
SHIBA = Instrument(3, "SHIB/USD", Decimal("1e-10"), Decimal(1))
SCREENS = {"desktop": (1440, 860), "laptop": (1240, 760), "phone": (390, 844)}


@contextmanager
def bitcoin_market(folder: Path) -> Iterator[MarketVenue]:
    """A venue in which bob quotes 20 levels on each side of 67,000."""
    with market(folder) as venue:
        run_operator_command(venue, BITCOIN)
        for level in range(1, 21):
            quantity = Decimal(level * 7_654_321 * level % 1_300_000_000 + 1) / 10**8
            for side, price in (("buy", 67_000 - level * Decimal("2.5")), ("sell", 67_000 + level * Decimal("2.5"))):
                place(venue, side, f"{quantity:f}", str(price), who="bob")
        venue.wait_until_published()
        yield venue


@contextmanager
def coin_market(folder: Path) -> Iterator[MarketVenue]:
    """A funded venue in which alice has sold deposited BTC, traded SHIB, and asked for a withdrawal."""
    alice, bob = tenant_owner("http alice"), tenant_owner("http bob")
    deposits = (alice, "USD", 100_000), (alice, "BTC", 2), (bob, "USD", 10**6), (bob, "SHIB", 10**11)
    with market(folder) as venue:
        for command in (
            *map(Asset, ("BTC", "SHIB", "USD"), (8, 18, 10)),
            FundedInstrument(BITCOIN, "BTC", "USD", "0.001", "0.002"),
            FundedInstrument(SHIBA, "SHIB", "USD", "0.001", "0.002"),
            *(Deposit("bank", number, *deposit) for number, deposit in enumerate(deposits, 1)),
            Withdraw("bank", 5, alice, "USD", 2_500),
        ):
            run_operator_command(venue, command)
        for symbol, sides, quantity, price in (
            ("BTC/USD", ("buy", "sell"), "0.25", "67000"),
            ("SHIB/USD", ("sell", "buy"), "100000000", "0.00001234"),
            ("SHIB/USD", ("buy", "sell"), "40000000", "0.0000123474"),
        ):
            for side, who in zip(sides, ("bob", "alice"), strict=True):
                place(venue, side, quantity, price, who, instrument=symbol)
        for level in range(1, 9):
            for side, who, ticks in (("buy", "alice", 123_474 - 7 * level), ("sell", "bob", 123_474 + 7 * level)):
                place(venue, side, str(level * 76_543_210), f"{ticks * SHIBA.tick_size:f}", who, instrument="SHIB/USD")
        venue.wait_until_published()
        yield venue


def run_operator_command(venue: MarketVenue, command: Any) -> None:
    """Execute an operator's command."""
    with venue.deployment.operator() as operator:
        administer(operator, command)


def place(venue: MarketVenue, side: str, quantity: str, price: str | None, who: str = "alice", **terms: Any) -> None:
    """Place an order in BTC/USD."""
    order = {
        "instrument": "BTC/USD",
        "side": side,
        "quantity": quantity,
        **terms,
        **({"price": price} if price else {}),
    }
    response = venue.web.request("POST", "/orders", order, who=who)
    assert response.status == 201, response.body


def place_wide_orders(venue: MarketVenue) -> None:
    """Give alice orders whose table rows are as wide as possible."""
    place(venue, "buy", "12.34567891", "66990.00")
    place(venue, "sell", "0.25000000", "67015.00")
    place(venue, "sell", "1.50000001", "66000.00", stop_price="66100.00")


def open_page(browser: Browser, venue: MarketVenue, who: str = "alice") -> None:
    """Log in, and wait for the book of BTC/USD."""
    browser.open(f"http://127.0.0.1:{venue.web.port}/")
    browser.write("#key", KEYS[who])
    browser.press("Enter", 13, "\r")
    browser.until("document.querySelector('#book .asks').innerText.includes('67,0')")


def select(browser: Browser, symbol: str) -> None:
    """Select an instrument."""
    browser.until("document.querySelector('#instrument').value")
    browser.run(f"(it => (it.value = {symbol!r}, it.onchange()))(document.querySelector('#instrument'))")


def resize(browser: Browser, width: int, height: int) -> None:
    """Emulate a screen size; a narrow one is a phone."""
    is_phone = width < 640
    size = {"width": width, "height": height, "deviceScaleFactor": 1 + is_phone}
    browser.call("Emulation.setDeviceMetricsOverride", **size, mobile=is_phone)
    browser.call("Emulation.setTouchEmulationEnabled", enabled=is_phone)
    browser.run("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))")


def take_screenshots(browser: Browser, folder: Path, suffix: str) -> None:
    """Save a screenshot for each screen size, and one of the phone scrolled to the orders."""
    for name, size in SCREENS.items():
        resize(browser, *size)
        browser.run("scrollTo(0, 0)")
        browser.screenshot(folder / f"{name}{suffix}.png")
    browser.run("document.querySelector('#orders').scrollIntoView({block: 'center'})")
    browser.screenshot(folder / f"phone-orders{suffix}.png")


def trade_other_markets(venue: MarketVenue) -> None:
    """List more instruments, and give alice a position in each."""
    prices = {
        "ELM": ("42.10", "42.85"),
        "FIR": ("118.40", "116.95"),
        "OAK": ("100.00", "100.50"),
        "YEW": ("7.32", "7.29"),
    }
    for number, (symbol, (first, last)) in enumerate(prices.items(), 3):
        if symbol != "OAK":
            venue.deployment.define(number, symbol)
        for buyer, seller, quantity, price in (("alice", "bob", number * 100, first), ("bob", "alice", 120, last)):
            place(venue, "buy", str(quantity), price, buyer, instrument=symbol)
            place(venue, "sell", str(quantity), price, seller, instrument=symbol)


def main(folder: Path) -> None:
    """Trade for half a minute, so that the chart has bars, and take the screenshots."""
    folder.mkdir(parents=True, exist_ok=True)
    with (
        tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as work,
        bitcoin_market(Path(work)) as venue,
        Browser(Path(work, "profile")) as browser,
    ):
        trade_other_markets(venue)
        for step in range(100):
            price = f"{67_000 + 1.6 * math.sin(step / 11) + 0.5 * math.sin(step * 2.3):.2f}"
            quantity = f"0.{(step + 1) * 7_654_321 % 10**8:08}"
            sides = ("buy", "sell") if step % 3 else ("sell", "buy")
            for side, who in zip(sides, ("bob", "alice"), strict=True):
                place(venue, side, quantity, price, who=who)
            time.sleep(0.3)
        place_wide_orders(venue)
        open_page(browser, venue)
        browser.write("[name=price]", "66995.50")
        browser.write("[name=quantity]", "0.12345678")
        browser.until("document.querySelector('#bar').innerText && document.querySelector('#positions td') !== null")
        take_screenshots(browser, folder, "")
        browser.click("#ticket summary")
        browser.write("[name=stop_price]", "67100")
        browser.click("#ticket summary")
        run_operator_command(venue, SetHalt(BITCOIN.id))
        browser.until("document.querySelector('.halted') !== null")
        take_screenshots(browser, folder, "-halt")
        browser.click("#cancel-all")
        browser.screenshot(folder / "phone-cancel-all.png")
        browser.click("#confirm .main")
        browser.click("#to-history")
        browser.until("document.querySelector('#history td') !== null")
        take_screenshots(browser, folder, "-history")
        browser.replace_page()
        open_page(browser, venue, "admin")
        browser.click("#to-venue")
        browser.until("document.querySelector('#halted').innerText")
        take_screenshots(browser, folder, "-venue")


def show_coins(folder: Path) -> None:
    """Take the screenshots of the funded venue."""
    with (
        tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as work,
        coin_market(Path(work)) as venue,
        Browser(Path(work, "profile")) as browser,
    ):
        browser.open(f"http://127.0.0.1:{venue.web.port}/")
        browser.write("#key", KEYS["alice"])
        browser.press("Enter", 13, "\r")
        select(browser, "SHIB/USD")
        browser.until("document.querySelector('#bar').innerText && document.querySelector('#balances td') !== null")
        browser.write("[name=price]", "0.0000123474")
        browser.write("[name=quantity]", "25000000")
        take_screenshots(browser, folder, "-coins")
        for panel in ("positions", "balances"):
            browser.run(f"document.querySelector('#{panel}').scrollIntoView()")
            browser.screenshot(folder / f"phone-{panel}-coins.png")
        browser.click("#to-statement")
        browser.until("document.querySelector('#history td') !== null")
        take_screenshots(browser, folder, "-statement")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
    show_coins(Path(sys.argv[1]))
