"""Runs `seriatim admin fix-session` in the test's own process, to avoid starting an interpreter."""

from click.testing import CliRunner

from seriatim.tools.commands.admin.fix_session import command


def fix_session(aeron_dir: str, *arguments: object) -> str:
    """Run the command and return its output. A SeriatimError propagates to the caller."""
    result = CliRunner().invoke(command, [*map(str, arguments), "--aeron-dir", aeron_dir], catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return result.output
