"""Parses the cells of a CSV file exactly.

An invalid or ambiguous cell raises ValueError. Its message is a predicate, such as "is not a number", which the caller
puts after the cell's location.
"""

import re
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import replace
from datetime import date, datetime, tzinfo
from decimal import Context, Decimal
from functools import lru_cache
from hashlib import blake2b

from seriatim.dataset.importing.feed import YEARS, midnight_ns
from seriatim.dataset.importing.numeric_text import has_lost_digits
from seriatim.dataset.times import SECOND_NS, PartialTime, parse_moment
from seriatim.errors import InvalidMoment

MISSING = {"", "nan", "na", "n/a", "#n/a", "null", "none", "-", "\\n"}
LOST_DIGITS = "has lost significant digits; use the file from before a spreadsheet saved it"
FLOAT_DIGITS = Context(prec=15)
"""Rounds to 15 significant digits. Further digits are a float's rounding error, as in 0.30000000000000004."""
EXACT_DECIMALS = 8
"""A number with at most this many decimals keeps all its digits."""
EPOCH_SECONDS = range(*((date(year, 1, 1) - date(1970, 1, 1)).days * 86_400 for year in (YEARS.start, YEARS.stop)))
DAY_S = 86_400

_CURRENCY_AND_GROUPING = re.compile(r"[$€£¥]|(?<=\d)[\s'’_](?=\d{3}(?!\d))")
_NUMBERS = {
    mark: re.compile(
        rf"[+-]?(?=[{mark}]?\d)(?:\d*|[1-9]\d{{0,2}}(?:[{group}]\d{{3}})+)(?:[{mark}]\d*)?(?:[eE][+-]?\d\d?)?", re.ASCII
    )
    for mark, group in (".,", ",.")
}
_FRACTION = re.compile(r"(?<=:\d\d:\d\d)[.,](\d+)")
_DATE_AND_REST = re.compile(
    r"(\d{1,4}[-/. ]+(?:\d\d?|[a-z]{3,9})[-/., ]+\d{2,4}|[a-z]{3,9}\.? \d\d?,? \d{4}),? ?(.*)", re.I
)
_DATE_FORMATS = ("%Y %m %d", "%d %b %Y", "%d %B %Y", "%b %d %Y", "%B %d %Y", "%d %b %y", "%d %m %Y", "%m %d %Y")


class Numbers:
    """Parses the numbers of one file, which all have the same decimal mark."""

    def __init__(self, separator: str) -> None:
        self._mark: str | None = None
        # Only a file with semicolons may be from a locale with the decimal comma, where 1.234 means 1234.
        self._default_mark = None if separator == ";" else "."

    def learn(self, cells: Iterable[str]) -> None:
        """Take the decimal mark from the first cell in which it is unambiguous."""
        for cell in cells if self._mark is None else ():
            text = _CURRENCY_AND_GROUPING.sub("", cell).strip()
            if len(marks := [mark for mark, pattern in _NUMBERS.items() if pattern.fullmatch(text)]) == 1:
                self._mark = marks[0]
                return

    def parse(self, cell: str) -> Decimal | None:
        """A number without trailing zeros, or None for a missing one."""
        if cell.lower() in MISSING:
            return None
        text, mark = _CURRENCY_AND_GROUPING.sub("", cell).strip(), self._mark or "."
        if not _NUMBERS[mark].fullmatch(text):
            hint = f" with the decimal mark {mark!r} used in earlier values" if self._mark else ""
            raise ValueError(f"is not a number{hint}")
        if self._mark is None and ("," in text or ("." in text and self._default_mark is None)):
            raise ValueError("has an ambiguous separator: save numbers without thousands separators, as in 1234.5")
        number = Decimal(text.replace(",", "") if mark == "." else text.replace(".", "").replace(",", "."))
        return number.normalize(FLOAT_DIGITS if int(number.as_tuple().exponent) < -EXACT_DECIMALS else None)


def order_id(cell: str) -> int:
    """An order id as a number: 0 if it is missing, and a 63-bit hash if it is text or too large."""
    if cell.isascii() and cell.isdecimal() and len(cell) < 20:
        return int(cell)
    if cell.lower() in MISSING:
        return 0
    if cell.isalnum() and not cell.isdecimal():  # 4e731902 is hexadecimal: a float's exponent is written with a sign
        return hashed_id(cell)
    text = _CURRENCY_AND_GROUPING.sub("", cell)
    if re.fullmatch(r"\d{1,3}([,.]\d{3}){2,}|\d{1,3},\d{3}", text, re.ASCII):
        text = re.sub("[,.]", "", text)
    if has_lost_digits(text := text.replace(",", ".")):
        raise ValueError(LOST_DIGITS)
    if re.fullmatch(r"\d{1,20}(\.0*)?|\d\.\d+[eE]\+\d\d", text, re.ASCII) and (number := int(Decimal(text))) < 2**64:
        return number
    return hashed_id(cell)


def hashed_id(text: str) -> int:
    """The client order id of an imported order whose id is text."""
    return int.from_bytes(blake2b(text.encode(), digest_size=8).digest()) >> 1


class Times:
    """Parses the times of one file. `day` is called for a time without a date."""

    def __init__(self, zone: tzinfo, day: Callable[[], date]) -> None:
        self._zone, self._day = zone, lru_cache(1)(day)
        self._whole_seconds = lru_cache(1 << 10)(self._parse_text)
        self.has_seconds_of_day = False
        self.missing_parts: set[str] = set()
        """The parts (`date`, `zone`) that were missing from at least one parsed time."""

    def forget_day(self) -> None:
        """Call `day` again for the next time without a date, which is in another file."""
        self._day.cache_clear()
        self._whole_seconds.cache_clear()

    def parse(self, cell: str, day: str = "") -> int:
        """A time in nanoseconds since 1970. `day` is the row's date, if any; it applies to seconds after midnight."""
        if cell.isascii() and cell.isdecimal():
            return self._from_number(int(cell[:30]), day)
        if has_lost_digits(text := cell.replace(",", ".")):
            raise ValueError(LOST_DIGITS)
        if _NUMBERS["."].fullmatch(text):
            return self._from_number(Decimal(text), day)
        if _NUMBERS["."].fullmatch(text := _CURRENCY_AND_GROUPING.sub("", cell)):
            return self._from_number(Decimal(text.replace(",", "")), day)
        fraction = _FRACTION.search(cell)
        return self._whole_seconds(_FRACTION.sub("", cell)) + (int(fraction[1][:9].ljust(9, "0")) if fraction else 0)

    def _from_number(self, number: int | Decimal, day: str) -> int:
        for unit_ns in (SECOND_NS, 10**6, 10**3, 1):
            if int(number * unit_ns) // SECOND_NS in EPOCH_SECONDS:
                return int(number * unit_ns)
        if not 0 <= number <= DAY_S:
            raise ValueError("is neither seconds after midnight, nor s, ms, µs or ns since 1970")
        self.has_seconds_of_day = True
        if day:
            return self._whole_seconds(f"{day} 12:00:00") + int((number - DAY_S // 2) * SECOND_NS)
        self.missing_parts |= {"date", "zone"}
        return midnight_ns(self._day(), self._zone) + int(number * SECOND_NS)

    def _parse_text(self, text: str) -> int:
        if not re.match(r"\d{4}-\d\d-\d\d", text) and (match := _DATE_AND_REST.fullmatch(text)):
            text = f"{_date(match[1])} {match[2]}"
        try:
            typed = parse_moment(re.sub(r"^(\d{8}) ", r"\1-", text))
        except InvalidMoment:
            typed = None
        if not isinstance(typed, PartialTime) or typed.clock is None or isinstance(typed.day, int):
            raise ValueError("is not a time such as 2012-06-21T14:15:00.25Z, 14:15:00.25 or 1340288100250")
        self.missing_parts |= {name for name, part in (("date", typed.day), ("zone", typed.zone)) if part is None}
        try:
            return replace(typed, day=typed.day or self._day()).in_zone(self._zone).resolve(0, 0)[0]
        except InvalidMoment:
            raise ValueError(f"is skipped or repeated by a clock change in {self._zone}: add its UTC offset") from None


def _date(text: str) -> date:
    days = set()
    for form in _DATE_FORMATS[: -1 if re.fullmatch(r"[\d.]+", text) else None]:  # with dots, the day is first
        with suppress(ValueError):
            days.add(datetime.strptime(re.sub(r"[-/., ]+", " ", text), form).date())
    if len(days) != 1:
        raise ValueError(f"has {'an ambiguous' if days else 'an invalid'} date: save dates as YYYY-MM-DD")
    return days.pop()
