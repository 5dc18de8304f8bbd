"""The words with which exchanges describe an order event, and what a row's words mean together."""

import re
from collections.abc import Container, Mapping
from functools import partial
from typing import NamedTuple

from seriatim.dataset.importing.csv_reader import CellBlock, Header, name_key
from seriatim.dataset.importing.csv_values import MISSING
from seriatim.dataset.importing.rows import BUY, SELL, Action, Finding
from seriatim.schemas import TimeInForce


def _synonyms(**words: str) -> dict[str, str]:
    return {word: term for term, others in words.items() for word in (name_key(term), *others.split())}


EVENTS = _synonyms(
    add="added new create created open insert submit submitted place placed accepted ack acked acknowledged live "
    "active working resting a n",
    modify="modified change changed update updated amend amended replace replaced restated m u",
    cancel="reduce reduced partialcancel c x",
    cancelled="canceled",
    delete="deleted remove removed done closed expire expired expiredinmatch doneforday d "
    "partiallyfilledcanceled partiallyfilledcancelled partiallyfilledandcancelled",
    execute="executed execution fill partialfill trade match e f t",
    filled="",
    partially_filled="partial partfilled",
    rejected="reject failed",
    pending="received pendingnew pendingcancel pendingreplace untriggered cancelreject cancelrejected",
    clear="",
)
ORDER_TYPES = _synonyms(
    limit="lmt lim lo l",
    market="mkt mo",
    post_only="limitmaker gtx alo po poc",
    ioc="immediateorcancel fak fillandkill",
    fok="fillorkill",
    conditional="stop stp stplmt stoplimit stopmarket stoploss stoplosslimit takeprofit takeprofitlimit "
    "takeprofitmarket trailingstop trailingstopmarket marketiftouched limitiftouched pegged moo moc loo loc",
)
TIMES_IN_FORCE = {word: term for word, term in ORDER_TYPES.items() if term in ("post_only", "ioc", "fok")} | _synonyms(
    gtc="goodtillcancel goodtilcancel goodtillcanceled goodtillcancelled goodtilcanceled goodtilcancelled "
    "gooduntilcanceled gooduntilcancelled",
    day="gfd goodforday goodtilday",
    gtd="gtt goodtilldate goodtildate goodtilltime",
    conditional="opg cls ato atc attheopening attheclose",
)
ACTIONS = ORDER_TYPES | EVENTS
FLAGS: dict[str, bool] = {
    **dict.fromkeys(("true", "t", "yes", "y", "1"), True),
    **dict.fromkeys(("false", "f", "no", "n", "0"), False),
}
ASSET_CLASS = re.compile("spot|margin|futures?|options?|perp(etual)?|swap|equity|stock|etf|bond|fx|forex|crypto")
WORDS: dict[str, tuple[Mapping[str, str], str]] = {
    "action": (ACTIONS, "an action: add, modify, cancel, delete, execute or clear"),
    "status": (
        ACTIONS
        | dict.fromkeys(("ok", "success", "processed"), "ok")
        | dict.fromkeys(("partiallycanceled", "partiallycancelled"), "delete"),
        "a status: new, partially filled, filled, cancelled, expired or rejected",
    ),
    "order_type": (ORDER_TYPES, "an order type: limit, market, post-only or stop"),
    "time_in_force": (TIMES_IN_FORCE, "a time in force: GTC, DAY, GTD, IOC or FOK"),
    "post_only": (
        _synonyms(post_only="participatedonotinitiate", no="reduceonly close lastprice markprice indexprice")
        | {word: "post_only" if is_set else "no" for word, is_set in FLAGS.items()},
        "true or false",
    ),
}
"""For each field of words: the term for each word, and the field's description in errors."""
_FIX_STATES = _synonyms(
    add="0", partially_filled="1", filled="2", delete="3 4 c", modify="5", rejected="8", pending="6 a e"
)
FIX_CODES = {
    "ordstatus": _FIX_STATES,
    "exectype": _FIX_STATES | _synonyms(modify="d", pending="i"),
    "ordtype": _synonyms(market="1", limit="2", conditional="3 4"),
    "timeinforce": _synonyms(day="0", gtc="1", conditional="2 7", ioc="3", fok="4", gtd="6"),
    "execinst": _synonyms(post_only="6", no="1"),
}
"""The codes of the columns that are named after a FIX field. In other columns, a code's meaning is unknown."""
EFFECTS = {
    "add": Action.ADD,
    "modify": Action.MODIFY,
    "cancel": Action.REDUCE,
    "cancelled": Action.REDUCE,
    "delete": Action.DELETE,
    **dict.fromkeys(("execute", "filled", "partially_filled"), Action.EXECUTE),
    "rejected": Action.REJECT,
    "clear": Action.CLEAR,
}
DURATIONS = {
    "fok": TimeInForce.FILL_OR_KILL,
    "ioc": TimeInForce.IMMEDIATE_OR_CANCEL,
    "day": TimeInForce.DAY,
    "gtd": TimeInForce.GOOD_TILL_DATE,
}
SIDES = dict.fromkeys(("buy", "bid", "b", "1", "+1", "1.0"), BUY) | dict.fromkeys(MISSING, 0)
SIDES |= dict.fromkeys(("sell", "ask", "offer", "s", "a", "-1", "-1.0", "2", "2.0"), SELL)


class Meaning(NamedTuple):
    """The meaning of a row's words."""

    action: int = 0
    """An `Action`, or 0 if the row is left out with the `Finding` in `skipped`."""
    time_in_force: int = 0
    terms: frozenset[str] = frozenset()
    is_implied: bool = False
    """True if the row is a new order only because it has no action and no status."""
    is_state: bool = False
    """True if only the order's status is given, and not the event that led to it."""
    skipped: int = 0


def read_meanings(block: CellBlock) -> list[Meaning]:
    """The meaning of each row. Raises ConfigError for an unknown word, or words that contradict each other."""
    header = block.table.header
    terms = list(zip(*(block.parse(field, partial(_term, header, field)) for field in WORDS), strict=True))
    field = "status" if "status" in header.columns else "action"
    return block.parse_cells(field, terms, lambda row: _meaning(*row, columns=header.columns))


def parse_side(word: str) -> int:
    """`BUY`, `SELL`, or 0 for a missing side."""
    if (side := SIDES.get(word.lower().replace("\N{MINUS SIGN}", "-"))) is None:
        raise ValueError("is not a side: buy or sell, bid or ask, 1 or -1")
    return side


def _term(header: Header, field: str, cell: str) -> str:
    if cell.lower() in MISSING:
        return ""
    (words, description), column = WORDS[field], name_key(header.name_of(field))
    word = name_key(cell.removesuffix(".0"))
    if word in FLAGS and (term := words.get(column.removeprefix("is"))):
        return term if FLAGS[word] else ""
    word = re.sub("^(order(type|status)?|timeinforce|exchange)|order$", "", word)  # as in OrderType.LIMIT
    if (term := FIX_CODES.get(column, {}).get(word, words.get(word))) is not None:
        return term
    if field == "order_type" and column in ("type", "kind") and (word in SIDES or ASSET_CLASS.fullmatch(word)):
        return ""
    raise ValueError(f"is not {description}; --column {field}=NAME reads another column, and --column {field}= none")


def _meaning(action: str, status: str, *others: str, columns: Container[str]) -> Meaning:
    terms = frozenset((action, status, *others))
    if "conditional" in terms:
        return Meaning(skipped=Finding.CONDITIONAL_ORDERS)
    if not status and (
        ("action" in columns and not action) or ("status" in columns and action in ("", *ORDER_TYPES.values()))
    ):
        raise ValueError(
            "does not say what happened to the order; --column action=NAME reads another column, and "
            "--column status= ignores a status"
        )
    event, state = EFFECTS.get(action), Action.DELETE if status == "cancelled" else EFFECTS.get(status)
    if action == "pending" or (status == "pending" and event not in (Action.EXECUTE, Action.ADD)):
        return Meaning(skipped=Finding.NO_CHANGE)
    if event and state and event != state and Action.REJECT in (event, state):
        return Meaning(skipped=Finding.REJECTED_BY_EXCHANGE)
    if event == Action.ADD and state not in (None, Action.ADD):
        raise ValueError(
            "is the outcome of a new order, without the time at which it happened: give each event a row, or add "
            "--column status= to let every new order rest"
        )
    is_state = state is not None and (event is None or (event == Action.MODIFY and state != Action.ADD))
    effect = (state if is_state or (event, state) == (Action.REDUCE, Action.DELETE) else event) or Action.ADD
    if effect == Action.ADD and "post_only" in terms:
        effect = Action.ADD_UNTRADED
    duration = next((value for term, value in DURATIONS.items() if term in terms), TimeInForce.GOOD_TILL_CANCEL)
    return Meaning(int(effect), int(duration), terms, not (event or state), is_state)
