"""Request and response models for OpenAPI. The order models are documentation only: the native core parses and writes
orders. Prices and quantities are decimal numbers, in currency and units. Responses have them as strings, because JSON
numbers get rounded.
"""

import re
from datetime import datetime
from decimal import Decimal
from enum import IntEnum
from typing import Annotated, Literal

from pydantic import AwareDatetime, BaseModel, BeforeValidator, ConfigDict, Field, WithJsonSchema
from pydantic.json_schema import SkipJsonSchema

from seriatim.client._statement import ENTRIES_MAX

# These mirror `src/limits.rs`, which gives the reasons.
ORDERS_MAX = 1_000
"""Maximum number of orders per request."""
CLIENT_ORDER_ID_CHARACTERS_MAX = 255
DEPTH, DEPTH_MAX = 20, 100

AMOUNT = {"anyOf": [{"type": "number"}, {"type": "string", "pattern": r"^-?[0-9]{1,30}(\.[0-9]{1,30})?$"}]}
Amount = Annotated[Decimal, WithJsonSchema(AMOUNT)]
"""A price or quantity. The venue validates it against the tick or lot size."""
Absent = SkipJsonSchema[None]
"""The field may be left out, but is never null."""
Uint32 = Annotated[int, Field(ge=0, lt=2**32)]
ClientOrderId = Annotated[str, Field(min_length=1, max_length=CLIENT_ORDER_ID_CHARACTERS_MAX)]
OrderType = Literal["limit", "market", "stop", "stop_limit"]
SelfTradePrevention = Literal["none", "cancel_newest", "cancel_oldest", "cancel_both", "decrement"]


class RequestBody(BaseModel):
    """Base of request bodies. An unknown field is an error and is never ignored."""

    model_config = ConfigDict(extra="forbid", frozen=True)


class NewOrder(RequestBody):
    """A new order: a limit order if it has a `price`, otherwise a market order."""

    model_config = ConfigDict(
        json_schema_extra={
            "examples": [
                {"instrument": "OAK", "side": "buy", "quantity": "3", "price": "100.50"},
                {"instrument": "OAK", "side": "sell", "quantity": "3", "type": "market"},
                {
                    "instrument": "OAK",
                    "side": "buy",
                    "quantity": "3",
                    "type": "limit",
                    "price": "100.50",
                    "self_trade_prevention": "cancel_oldest",
                },
            ]
        }
    )

    instrument: str = Field(description="the instrument's symbol")
    side: Literal["buy", "sell"]
    quantity: Amount
    price: Amount | Absent = None
    stop_price: Amount | Absent = Field(None, description="the trade price that triggers the order")
    type: OrderType | Absent = Field(
        None, description="implied by `price` and `stop_price`; a type that contradicts them is refused"
    )
    time_in_force: Literal["gtc", "day", "ioc", "fok", "gtd", "opg", "cls"] = Field(
        "gtc",
        description="good till cancelled (the default), day, immediate or cancel, fill or kill, good till "
        "`expire_time`, or only in the opening or the closing auction",
    )
    expire_time: datetime | None = None
    display_quantity: Amount | None = Field(None, description="the visible part of an iceberg order")
    minimum_quantity: Amount | None = Field(None, description="at least this much must trade on entry, or nothing does")
    post_only: bool = Field(False, description="reject the order if it would trade on entry")
    account: Uint32 = 0
    self_trade_prevention: SelfTradePrevention = Field(
        "none",
        description="the action when two of your orders would trade: none (the default); cancel the incoming order, "
        "the resting order, or both; or reduce both by the quantity that would have traded",
    )
    self_trade_group: Uint32 = Field(
        0,
        description="self-trade prevention applies among the user's orders of this group; without a group, among "
        "those of the `account`; without either, among all of your HTTP orders",
    )
    client_order_id: ClientOrderId | None = Field(
        None, description="your own name for the order, which need not be unique; by default the Idempotency-Key"
    )


class Change(RequestBody):
    """New terms for a live order. A field that is left out stays as it is."""

    model_config = ConfigDict(
        json_schema_extra={"minProperties": 1, "examples": [{"price": "100.40", "quantity": "5"}, {"quantity": "4"}]}
    )

    price: Amount | Absent = None
    stop_price: Amount | Absent = Field(None, description="can be changed only for a `stop` order")
    quantity: Amount | Absent = Field(None, description="the new total, including the filled quantity")


class Order(BaseModel):
    """The current state of an order."""

    id: int
    client_order_id: str | None = Field(None, description="as given in the order, or else its Idempotency-Key")
    instrument: str
    side: Literal["buy", "sell"]
    status: Literal["open", "filled", "cancelled"]
    reason: str | None = Field(None, description="the cancel reason")
    quantity: str
    filled: str
    left: str = Field(description="the open quantity")
    type: OrderType = Field(description="the type at entry")
    price: str | None = None
    stop_price: str | None = None
    display_quantity: str | None = None
    minimum_quantity: str | None = None
    expire_time: datetime | None = None
    post_only: bool
    self_trade_prevention: SelfTradePrevention
    self_trade_group: int
    average_price: str | None = Field(None, description="the average price of the fills")
    fee: str | Absent = Field(None, description="the sum of the fills' fees, if the instrument has assets")
    time_in_force: Literal["gtc", "day", "ioc", "fok", "gtd", "opg", "cls"]
    account: int
    time: datetime = Field(description="the time at which the venue accepted it")
    end_time: datetime | None = Field(None, description="the time at which it was filled or cancelled")


class Execution(BaseModel):
    """A fill of one of your orders, or the bust of one."""

    number: int = Field(description="unique among your executions; increasing, with gaps, and below 2^53")
    cursor: str = Field(description="pass it as `cursor` to continue from here")
    order_id: int
    client_order_id: str | None = None
    trade_id: int
    instrument: str
    side: Literal["buy", "sell"]
    price: str
    quantity: str
    fee: str | Absent = Field(
        None, description="in the quote asset, if there is one; negative for a rebate. A bust returns this fee"
    )
    liquidity: Literal["maker", "taker", "auction"] | None = Field(
        None, description="the order's role in the trade; omitted in the bust of a trade older than the last 10,000"
    )
    busted: bool = Field(description="true if the venue has busted the trade")
    time: datetime


class Position(BaseModel):
    """The net position from HTTP orders: quantity bought less quantity sold."""

    instrument: str
    quantity: str
    average_price: str | None = Field(None, description="by the average cost method; omitted if the quantity is 0")
    cost: str | None = Field(None, description="the cost basis; unrealized profit is quantity times price minus cost")
    realized_profit: str | None = Field(None, description="on all quantity closed since the first trade, before fees")
    fees: str | Absent = Field(
        None, description="paid less rebates, in the quote asset; omitted without funded trades, or if unknown"
    )
    delisted: bool | None = Field(None, description="true or omitted; another instrument may have taken the symbol")


class Balance(BaseModel):
    """Your wallet of one asset in one account."""

    account: int
    asset: str
    total: str
    held: str = Field(description="for live orders and pending withdrawals")
    available: str = Field(description="total less held; negative only after a bust")
    withdrawing: str | Absent = Field(None, description="the part of `held` for pending withdrawals, if there are any")


class FeeRates(BaseModel):
    """Your rates in an instrument, as fractions of a trade's value."""

    instrument: str
    maker_fee: str = Field(description="negative for a rebate, which never exceeds the trade's taker fee")
    taker_fee: str = Field(description="also applies in auctions")


def _normalize_query_time(text: str) -> str:
    """Accept only RFC 3339, and restore the `+` of a UTC offset, which URL decoding turns into a space."""
    if not re.match(r"\d{4}-\d\d-\d\d[Tt ]", text):
        raise ValueError("write a time such as 2026-12-24T10:00:00Z")
    return re.sub(r"(:[\d.]+) (\d\d:\d\d)$", r"\1+\2", text)


QueryTime = Annotated[AwareDatetime, BeforeValidator(_normalize_query_time)]
PageToken = Annotated[str, Field(pattern=r"^[0-9]{1,18}(\.[0-9]{1,18}){3}$")]


class CancelFilter(BaseModel):
    """The parameters of a request to cancel orders."""

    instrument: str | Absent = None
    client_order_id: ClientOrderId | Absent = None


class OrderFilter(CancelFilter):
    """The parameters of a request for live orders."""

    side: Literal["buy", "sell"] | Absent = None
    account: Uint32 | Absent = None


class HistorySearch(BaseModel):
    """The parameters of a history request."""

    instrument: str | Absent = Field(None, description="a present or former symbol")
    side: Literal["buy", "sell"] | Absent = None
    order_id: Annotated[int, Field(ge=1, lt=2**53)] | Absent = None
    client_order_id: ClientOrderId | Absent = None
    since: QueryTime | Absent = Field(None, description="at or after this time")
    until: QueryTime | Absent = Field(None, description="before this time")
    sort: Literal["newest", "oldest"] = Field("newest", description="the sort order: newest or oldest first")
    limit: int = Field(100, ge=1, le=ORDERS_MAX, description="the maximum number of entries in the page")
    page: PageToken | Absent = Field(None, description="a response's `next_page`; repeat the other parameters")


class OrderSearch(HistorySearch):
    """The parameters of a request for closed orders."""

    status: Literal["filled", "cancelled"] | Absent = None


class Page(BaseModel):
    """One page of history. It may be short, or even empty, without being the last."""

    next_page: str | None = Field(description="pass it as `page` to continue; null on the last page")
    truncated: bool = Field(description="true if the search has reached history that the venue no longer keeps")


class OrderPage(Page):
    """Closed orders."""

    orders: list[Order]


class ExecutionPage(Page):
    """Past executions."""

    executions: list[Execution]


class StatementQuery(BaseModel):
    """The parameters of a request for the statement."""

    limit: int = Field(100, ge=1, le=ENTRIES_MAX, description="the maximum number of entries in the page")
    page: Annotated[str, Field(pattern=r"^[0-9]{1,10}\.[1-9][0-9]{0,17}\.[0-9]{1,10}$")] | Absent = Field(
        None, description="a response's `next_page`"
    )


class Posting(BaseModel):
    """A change of one of your wallets."""

    kind: Literal["deposit", "withdrawal", "transfer", "trade", "fee", "bust", "fee_refund"]
    account: int
    asset: str
    amount: str = Field(description="negative if you paid it")
    total: str = Field(description="the wallet's total after it")


class StatementEntry(BaseModel):
    """A trade, a bust, a deposit, a paid withdrawal or a transfer."""

    id: str = Field(description="unique in your statement")
    time: datetime
    instrument: str | Absent = Field(None, description="of a trade or a bust: the symbol that was traded")
    trade_id: int | Absent = None
    source: str | Absent = Field(None, description="of any other entry: the system that has moved the funds")
    number: int | Absent = Field(None, description="that system's number for it")
    postings: list[Posting] = Field(description="in the order in which they were made")


class StatementPage(Page):
    """Changes of your wallets, newest first."""

    entries: list[StatementEntry]


class Problem(BaseModel):
    """An error."""

    error: str = Field(description="a stable code for programs")
    message: str = Field(description="an explanation for people")


class Outcome(BaseModel):
    """The result of one order of a list."""

    status: int = Field(description="the HTTP status that the order would have got on its own")
    order: Order | None = None
    problem: Problem | None = None


class TradeRequest(RequestBody):
    """A request on the WebSocket /trade."""

    id: str | float | Absent = Field(None, description="returned in the response")
    op: Literal["place", "change", "cancel", "cancel_all"]
    order: NewOrder | Absent = Field(None, description="required for `place`")
    idempotency_key: str | Absent = Field(None, description="for `place`; the same as the header Idempotency-Key")
    order_id: int | Absent = Field(None, description="the order to `change` or `cancel`")
    client_order_id: ClientOrderId | Absent = Field(None, description="for `cancel`, instead of `order_id`")
    change: Change | Absent = Field(None, description="required for `change`")
    instrument: str | Absent = Field(None, description="limits `cancel_all` to this symbol")


class TradeResponse(Outcome):
    """The response to a request on the WebSocket /trade."""

    id: str | float | Absent = None
    orders: int | Absent = Field(None, description="the number cancelled by `cancel_all` or by `client_order_id`")


class HaltTarget(RequestBody):
    """One instrument, or all."""

    model_config = ConfigDict(json_schema_extra={"minProperties": 1, "maxProperties": 1})

    instrument: str | Absent = None
    all: Literal[True] | Absent = None


class UserTarget(RequestBody):
    """A user of the venue, or the owner of one of this gateway's API keys."""

    model_config = ConfigDict(json_schema_extra={"minProperties": 1, "maxProperties": 1})

    user: Annotated[str, Field(pattern="^[!-~]{1,16}$")] | Absent = None
    key: str | Absent = Field(None, description="the key's name")


class Done(BaseModel):
    """An operator's command that the venue has executed."""

    seq: int = Field(description="its position in the log")
    sessions: int | Absent = Field(None, description="how many sessions the user opened; 0 suggests a wrong name")


class Cancelled(BaseModel):
    """The number of orders that a mass cancel has cancelled, over all its steps."""

    orders: int


class Settled(BaseModel):
    """The final outcome of a command whose response timed out."""

    executed: bool = Field(description="true if the venue has processed it; if false, it never will")
    order_id: int | None = None
    reason: str | None = Field(None, description="the reject reason")


class Instrument(BaseModel):
    """An instrument that the venue trades."""

    symbol: str
    tick_size: str = Field(description="the price increment")
    lot_size: str = Field(description="the quantity increment")
    min_quantity: str | Absent = Field(None, description="the smallest order quantity; omitted if there is no minimum")
    min_value: str | Absent = Field(None, description="the smallest order value, as price times quantity")
    base: str | Absent = Field(None, description="the asset that is traded; omitted if orders need no funds")
    quote: str | Absent = Field(None, description="the asset of prices and fees")
    quote_decimals: int | Absent = Field(None, description="fees are rounded toward zero to this many places")
    fee_cap: str | Absent = Field(None, description="the highest fee rate; a buy holds its value plus this fraction")


class Key(BaseModel):
    """The name and scopes of the request's API key."""

    name: str
    scopes: list[Literal["read", "trade", "operate", "administer"]] = Field(
        description="`trade` implies `read`, and `administer` implies `operate`"
    )


class FixClient(BaseModel):
    """A client of a FIX gateway on this machine."""

    name: str
    state: str = Field(description="logged on, refused or gone")
    why: str


class Activity(BaseModel):
    """The venue's current activity."""

    time: datetime
    node: Literal["runs", "takes no orders", "none"]
    per_second: dict[str, float]
    latency_us: dict[str, dict[str, float | None]] = Field(
        description="latency by stage, in microseconds; `all` runs from an order's stamp to its response"
    )
    positions: dict[str, int] = Field(description="the log position of each process")
    state: dict[str, int]
    rejects_per_second: dict[str, float] = Field(description="by reason")
    fix_clients: list[FixClient]


class ClusterNode(BaseModel):
    """A member or standby, as `seriatim cluster status` shows it. A value that it has not reported is null."""

    id: int
    state: str = Field(description="such as `running`, `catching up` or `no response`")
    role: str | None = Field(description="such as `leader`, `follower`, `learner` or `standby`")
    term: int | None
    lag_commands: int | None = Field(description="the number of commands behind the most up-to-date member")


class Cluster(BaseModel):
    """The members of the venue's cluster, and its standbys."""

    leader: int | None = Field(description="the leader's member id; null if there is no leader")
    nodes: list[ClusterNode] = Field(description="empty for a single node, or if `error` is set")
    error: str | None = Field(description="the reason if this gateway cannot query the members")


class Market(BaseModel):
    """The location of the market data stream."""

    stream: str | None = Field(description="address of a WebSocket; null if there is none")


Phase = Literal["closed", "pre_open", "opening_auction", "continuous", "halt", "closing_auction"]
Level = Annotated[list[str], Field(min_length=2, max_length=2, description="price and quantity")]
Feed = Annotated[str, Field(description="the feed's id; if it changes, discard the market data that you have")]


class Book(BaseModel):
    """The best price levels of an instrument."""

    instrument: str
    number: int = Field(description="number of the last public message reflected; never decreases")
    feed: Feed
    phase: Phase
    bids: list[Level] = Field(description="the highest first")
    asks: list[Level] = Field(description="the lowest first")


class Trade(BaseModel):
    """A public trade."""

    number: int = Field(description="pass it as `after` to continue from here")
    trade_id: int
    price: str
    quantity: str
    side: Literal["buy", "sell"] | None = Field(None, description="the aggressor side; omitted in an auction")
    busted: bool = Field(False, description="true if the venue has busted the trade")
    time: datetime


class Interval(IntEnum):
    """Bar length, in seconds."""

    SECOND = 1
    TEN_SECONDS = 10
    MINUTE = 60
    FIVE_MINUTES = 300
    FIFTEEN_MINUTES = 900
    HOUR = 3_600
    DAY = 86_400


class Bar(BaseModel):
    """Open, high, low, close and volume of one interval."""

    time: datetime = Field(description="the start of the interval")
    open: str
    high: str
    low: str
    close: str
    volume: str


class Bars(BaseModel):
    """The OHLC bars of an instrument. An interval without trades has no bar."""

    instrument: str
    number: int = Field(description="trades up to this number are included; pass it as `after` to continue")
    feed: Feed
    bars: list[Bar] = Field(description="the oldest first")
    removed: list[datetime] = Field(description="the times of bars that are gone, because all their trades were busted")


class Statistics(BaseModel):
    """An instrument's statistics for the current day. Prices are omitted before the first trade."""

    instrument: str
    number: int = Field(description="number of the last public message reflected; never decreases")
    feed: Feed
    open: str | None = None
    high: str | None = None
    low: str | None = None
    last: str | None = Field(None, description="the last traded price, possibly of an earlier day")
    volume: str
    trades: int
    auction_price: str | None = Field(None, description="the indicative auction price")
    auction_quantity: str | None = None
    auction_surplus: str | None = Field(None, description="the auction imbalance: positive to buy, negative to sell")


class Ticker(Statistics):
    """An instrument's phase, best prices and statistics."""

    phase: Phase
    bid: str | None = None
    ask: str | None = None


class Ready(BaseModel):
    """The gateway is connected to the venue."""

    ready: bool
