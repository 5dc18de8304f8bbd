"""Runs `seriatim admin fix-session` in the test's own process, which saves the start of an interpreter."""

from click.testing import CliRunner

from seriatim.tools.admin.fix_session import command


def fix_session(aeron_dir: str, *arguments: object) -> str:
    """Return the command's output. Raises its SeriatimError."""
    result = CliRunner().invoke(command, [*map(str, arguments), "--aeron-dir", aeron_dir], catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return result.output
