"""The non-Python contents of the wheel."""

import tomllib
from fnmatch import fnmatch

from repository import text, tracked

WHEEL = tomllib.loads(text("pyproject.toml"))["tool"]["scikit-build"]["wheel"]
NEEDED_AT_RUN_TIME = {
    "seriatim/schemas/seriatim.sbeir": "decoders of any version are made of it",
    "seriatim/_native.pyi": "type checkers read it",
    "seriatim/_build.pyi": "the same",
    "seriatim/py.typed": "the same",
    "seriatim/tools/bench/peers/driver.cpp": "`seriatim bench engine --peers` compiles it",
    "seriatim/tools/bench/peers/ClusterEcho.java": "`seriatim bench path --peer` runs it",
    **{
        f"seriatim/tools/drill/failover/porcupine/{name}": "`seriatim drill failover --linearizability` compiles it"
        for name in ("go.mod", "go.sum", "main.go", "model.go")
    },
}
"""Maps each shipped data file to the reason for shipping it. `STUBS` and `PAGE` are not listed."""
PAGE = "seriatim/gateways/http/page/"
STUBS = "seriatim/_core/"


def test_the_wheel_holds_only_files_needed_at_run_time():
    patterns = ["*/" + pattern.removeprefix("**/") for pattern in WHEEL["exclude"]]  # as in .gitignore
    installed = {
        package + path.removeprefix(folder)
        for package, folder in WHEEL["packages"].items()
        for path in tracked()
        if path.startswith(f"{folder}/")
    }
    shipped = {path for path in installed if not any(fnmatch(path, pattern) for pattern in patterns)}
    assert {path for path in shipped if not path.endswith(".py") and not path.startswith((PAGE, STUBS))} == set(
        NEEDED_AT_RUN_TIME
    )
    assert not {path for path in shipped if "/tests/" in path or path.endswith(("reason_codegen.py", "generate.py"))}
