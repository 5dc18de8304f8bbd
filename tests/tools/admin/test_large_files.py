"""A file with many credentials is read and edited as `tomllib` would, which sees only a small part of it."""

import random
import tomllib
from collections.abc import Callable
from functools import partial
from pathlib import Path
from unittest.mock import patch

import pytest

from seriatim._common import toml_runs
from seriatim._reload.change import Change
from seriatim.auth._api_keys import hash_of, read_api_keys
from seriatim.errors import ConfigError
from seriatim.gateways.fix import settings as fix_settings
from seriatim.gateways.http import settings as http_settings

PLAIN = 'hash = "a # [b]"', 'user = ""', 'scopes = ["a", "b"]', 'of = [\n    "ü",\n]', "rate = 10", "on = false"
UNUSUAL = (
    *("", "# note", '# "', "# \x01", "[key]", "[[key]]", "key = 1", "key = {}", "[key.n1.sub]", "[key.n2]", "[[http]]"),
    *("  [key.n3]", "n4 = { rate = 1 }", "n5.rate = 1", "list = [", "[1]]", 'text = """', "text = '''", '"""'),
    *('escape = "\\""', "octal = 01", "rate = 1 # note", 'gap = ["a" "b"]', "crlf = 1\r", "[key.folded-run-0]"),
)


def random_text(rng: random.Random) -> str:
    lines: list[str] = []
    for number in rng.sample(range(9), rng.randint(1, 6)):
        parent, name = rng.choice(("key",) * 5 + ("http.key", "http")), rng.choice(("n{}", "n{}", '"n{}"', '"n.{}]"'))
        lines += f"[{parent}.{name.format(number)}]", *rng.sample(PLAIN, rng.randint(0, 3)), *[""] * rng.randint(0, 1)
    for _ in range(rng.randint(0, 2)):
        lines.insert(rng.randint(0, len(lines)), rng.choice(UNUSUAL + PLAIN))
    return "\n".join(lines) + rng.choice(("\n", "\n", ""))


def result_of(call: Callable[[], object]) -> str:
    try:
        return repr(call())
    except (tomllib.TOMLDecodeError, ConfigError) as error:
        return f"error: {error}"


def test_folding_changes_no_value_no_order_no_error_and_no_edit(tmp_path: Path):
    file, rng, folded = tmp_path / "http.toml", random.Random(1), 0
    for number in range(1_500):
        text = random_text(rng)
        change = Change(rng.choice(("add", "rotate", "remove")), "http", f"n{rng.randrange(6)}", "new")
        parsed, edit = result_of(partial(tomllib.loads, text)), partial(change.writes, file)
        if is_edited := number % 5 == 0 and not parsed.startswith("error"):
            file.write_text(text)
        edited = is_edited and result_of(edit)
        with patch.object(toml_runs, "FOLDED_LENGTH_MIN", 0):
            assert result_of(partial(toml_runs.parse_toml, text)) == parsed, text
            assert not is_edited or result_of(edit) == edited, (text, change)
            folded += bool(toml_runs.FoldedText(text).runs)
    assert folded > 750


@pytest.mark.parametrize("target", ["http", "fix"])
def test_one_change_neither_parses_nor_rebuilds_the_other_credentials(tmp_path: Path, target: str):
    def read() -> tuple[object, ...]:
        if target == "http":
            return http_settings.read_config(file, "driver").keys
        return fix_settings.read_config(file, "driver").counterparties

    table = '[key.c{}]\nhash = "{}"\n' if target == "http" else '[client.c{}]\npassword = "{}"\n'
    (file := tmp_path / "gateway.toml").write_text("\n".join(table.format(it, hash_of(str(it))) for it in range(300)))
    before = read()
    with patch.object(tomllib, "loads", wraps=tomllib.loads) as loads:
        for action, name in (("add", "new"), ("rotate", "c7"), ("remove", "c150")):
            file.write_bytes(Change(action, target, name, hash_of(action)).writes(file)[file])
        after = read()
    assert max(len(call.args[0]) for call in loads.call_args_list) < 500
    assert (len(after), len({*map(id, after)} - {*map(id, before)})) == (300, 2)


def test_a_key_is_checked_again_if_only_the_type_of_a_value_changes():
    assert read_api_keys({"key": {"bot": {"hash": "0" * 64, "orders-per-second": 1}}})
    with pytest.raises(ConfigError, match="orders-per-second"):
        read_api_keys({"key": {"bot": {"hash": "0" * 64, "orders-per-second": True}}})
