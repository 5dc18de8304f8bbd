"""Validation of every command's parameters: finite numbers and non-empty paths."""

from collections.abc import Iterator
from pathlib import Path

import click
import pytest

from seriatim.tools.main import cli
from seriatim.tools.options.param_types import Integer, IntegerList, NonEmptyPath, Number
from tests.command_line import error_of, run_process


def parameters(command: click.Command, path: tuple[str, ...] = ()) -> Iterator[tuple[str, click.Parameter]]:
    """Every parameter of every command, with the command's name."""
    if isinstance(command, click.Group):
        context = click.Context(command)
        for name in command.list_commands(context):
            child = command.get_command(context, name)
            assert child is not None
            yield from parameters(child, (*path, name))
    for parameter in command.params:
        yield " ".join(path), parameter


ALL_PARAMETERS = [(f"{name} {parameter.opts[0]}", parameter) for name, parameter in parameters(cli)]
NUMBERS = {
    name: parameter for name, parameter in ALL_PARAMETERS if isinstance(parameter.type, click.types.FloatParamType)
}
INTEGERS = {
    name: parameter for name, parameter in ALL_PARAMETERS if isinstance(parameter.type, click.types.IntParamType)
}
PATHS = {name: parameter for name, parameter in ALL_PARAMETERS if isinstance(parameter.type, click.Path)}


@pytest.mark.parametrize("name", NUMBERS)
@pytest.mark.parametrize("text", ["nan", "inf", "-inf", "NaN", "1e999", "x"])
def test_no_number_is_nan_or_infinite(name: str, text: str):
    with pytest.raises(click.BadParameter, match=r"valid number|range"):
        NUMBERS[name].type.convert(text, NUMBERS[name], None)


@pytest.mark.parametrize("name", INTEGERS)
def test_a_non_integer_is_refused_with_a_clear_message(name: str):
    with pytest.raises(click.BadParameter, match=r"'abc'.* integer"):
        INTEGERS[name].type.convert("abc", INTEGERS[name], None)


@pytest.mark.parametrize("text", ["x", "", "1,,2", "0,5", "-1", "1.5"])
def test_each_entry_of_an_integer_list_is_validated(text: str):
    assert IntegerList(0, 4).convert("0,1,4,1", None, None) == [0, 1, 4, 1]
    with pytest.raises(click.BadParameter, match=r"valid integer|range"):
        IntegerList(0, 4).convert(text, None, None)


@pytest.mark.parametrize("name", PATHS)
def test_an_empty_path_is_refused(name: str):
    with pytest.raises(click.BadParameter, match="the path is empty"):
        PATHS[name].type.convert("", PATHS[name], None)


def test_every_kind_of_parameter_is_covered():
    assert min(len(NUMBERS), len(INTEGERS), len(PATHS)) > 5
    assert NonEmptyPath().convert("a/b", None, None) == Path("a/b")
    assert (Number(0, 1)("0.5"), Integer(0)("5")) == (0.5, 5)


def test_a_benchmark_that_does_not_fit_on_the_disk_does_not_start(tmp_path: Path):
    assert "but the journal needs" in error_of("bench", "journal", "read", str(tmp_path), "--mib", "1048576")
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize("command", [("node", "j"), ("recorder", "j", "l"), ("driver",)])
def test_parent_pid_without_with_parent_is_refused(
    command: tuple[str, ...], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
):
    monkeypatch.chdir(tmp_path)
    error = error_of(*command, "--parent-pid", "1", code=2)
    assert "--parent-pid requires --with-parent" in error
    assert list(tmp_path.iterdir()) == []


@pytest.mark.system
def test_a_driver_ends_with_its_parent(tmp_path: Path):
    """The parent is gone before the driver starts: the driver stops at once, gracefully, and removes its directory."""
    aeron_dir = tmp_path / "driver"
    completed = run_process("driver", "--aeron-dir", aeron_dir, "--json", "--with-parent", "--parent-pid", 1)
    assert completed.returncode == 0, completed.stderr
    assert "driver started" in completed.stderr
    assert "driver stopped" in completed.stderr
    assert not aeron_dir.exists()
