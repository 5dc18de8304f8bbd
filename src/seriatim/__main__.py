"""Entry point of `seriatim` and `python -m seriatim`. It imports little, so that Ctrl-C is handled from the start."""

import gc
import os
import sys

from seriatim.venue.runtime.signals import exit_on_interrupt


def main() -> None:
    """The entry point. Imports create little garbage, so the collector is off until the command is loaded."""
    if sys.argv[1:2] == ["service"]:
        fix_hash_seed()
    gc.disable()
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")  # NumPy would start a spinning thread per core, and none is used
    with exit_on_interrupt():
        from seriatim.tools.main import main as run  # noqa: PLC0415
        from seriatim.tools.output.logs import set_up_logs  # noqa: PLC0415
    set_up_logs(as_json=False)  # structlog's default is standard output, which is for results
    run(on_loaded=resume_collection)


def fix_hash_seed() -> None:
    """Start the interpreter again unless its seed is fixed. Copies of a service must agree on the order of a set."""
    seed = os.environ.get("PYTHONHASHSEED", "")
    if sys.flags.ignore_environment or not seed.isdecimal():
        arguments = sys.argv[1:]
        # The original command may be that of a parent which has forked this process, or may have -E or -I.
        is_reusable = sys.orig_argv[-len(arguments) :] == arguments and not sys.flags.ignore_environment
        command = [sys.executable, *(sys.orig_argv[1:] if is_reusable else ["-P", "-m", "seriatim", *arguments])]
        os.execve(sys.executable, command, os.environ | {"PYTHONHASHSEED": seed if seed.isdecimal() else "0"})


def resume_collection() -> None:
    """Enable the garbage collector. Objects that exist by now are frozen, which speeds up collections and exit."""
    gc.freeze()
    gc.enable()


if __name__ == "__main__":
    main()
