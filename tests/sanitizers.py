"""Runs tests under AddressSanitizer (C and Rust) and UndefinedBehaviorSanitizer (C).

`python -m tests.sanitizers [ARGUMENTS]` builds an environment in build/sanitized, and runs pytest there with those
arguments, or on `TESTS`. A report from any process fails the run, even if the tests pass.

Rust has no UndefinedBehaviorSanitizer. Its crates are built with the profile `quick`, whose debug assertions check the
preconditions of unsafe functions and abort, which AddressSanitizer reports. Leaks are not checked, because Python
frees little at its exit.
"""

import os
import shutil
import subprocess
import sys
import sysconfig
import tempfile
import venv
from itertools import chain
from pathlib import Path

ROOT = Path(__file__).parents[1]
HOME = ROOT / "build/sanitized"
PYTHON = HOME / "bin/python"
SUPPRESSIONS = Path(__file__).with_suffix(".supp")
TESTS = {
    "Aeron": (
        "tests/aeron",
        "tests/bus/faults/test_keyless_senders.py",
        "tests/bus/faults/test_name_lookups.py",
        "tests/bus/faults/test_nat.py",
        "tests/cluster/test_networks.py",
    ),
    "node and client": (
        "tests/bus/client",
        "tests/bus/faults/test_bad_disk.py",
        "tests/bus/faults/test_driver_dies.py",
        "tests/bus/faults/test_invalid_input.py",
        "tests/bus/node/test_broadcast.py",
        "tests/bus/node/test_driver_parking.py",
        "tests/bus/node/test_ingress.py",
        "tests/bus/node/test_invoker.py",
        "tests/bus/node/test_stop.py",
        "tests/bus/node/test_wal.py",
        "tests/bus/sessions/test_encryption.py",
        "tests/bus/sessions/test_response_flow.py",
    ),
    "followers, gateways and the simulator": (
        "tests/gateways/fix/test_orders.py",
        "tests/gateways/fix/test_tls.py",
        "tests/gateways/http/test_native_path.py",
        "tests/gateways/http/test_trade_socket.py",
        "tests/marketdata/test_remote_feeds.py",
        "tests/recorder/test_follow_malformed.py",
        "tests/recorder/test_follow_waking.py",
        "tests/recorder/test_live_orders.py",
        "tests/simulator/test_virtual_loop.py",
    ),
    "Rust and C clients": ("tests/examples/test_rust_and_c.py", "tests/examples/test_rust_and_c_market_data.py"),
}
"""The tests that exercise our C and our unsafe Rust, by subject."""
INTERPRETER = "int Py_BytesMain(int, char **); int main(int count, char **words) { return Py_BytesMain(count, words); }"
COMPILER = '#!/bin/sh\nexec {} -fsanitize=address -Wl,--push-state,--no-as-needed,-lasan,--pop-state "$@"\n'
"""Replaces `cc` for the tests, so that the Rust and C programs that they build have the runtime."""


def cargo_variables() -> dict[str, str]:
    """Variables with which Cargo instruments our crates, and leaves the runtime to the C compiler."""
    return {
        "RUSTC_BOOTSTRAP": "1",  # allows -Z on stable Rust
        "RUSTFLAGS": "-Zsanitizer=address -Zexternal-clangrt -Cforce-frame-pointers",
        # With an explicit target, the flags spare build scripts and macros.
        "CARGO_BUILD_TARGET": subprocess.check_output(["rustc", "--print", "host-tuple"], text=True).strip(),
        "CARGO_TARGET_DIR": str(HOME / "cmake/target"),
    }


def build() -> None:
    """Create or update the environment. It borrows all packages but Seriatim from this one."""
    shutil.rmtree(HOME / "bin", ignore_errors=True)
    venv.create(HOME, symlinks=True)
    settings = f"build-dir={HOME}/cmake", "cmake.define.SERIATIM_SANITIZE=ON", "install.strip=false"
    command = [sys.executable, "-m", "pip", "--python", PYTHON, "install", "--disable-pip-version-check", "--quiet"]
    command += ["--no-deps", *(f"--config-settings={each}" for each in settings), "--editable=."]
    borrowed = Path(sysconfig.get_path("purelib", vars={"base": HOME}), "borrowed.pth")
    borrowed.unlink(missing_ok=True)
    subprocess.run(command, cwd=ROOT, env=os.environ | cargo_variables() | {"SERIATIM_PROFILE": "quick"}, check=True)
    borrowed.write_text(sysconfig.get_path("purelib"))
    link_interpreter()
    (HOME / "bin/cc").write_text(COMPILER.format(shutil.which("cc")))
    (HOME / "bin/cc").chmod(0o755)


def link_interpreter() -> None:
    """Replace the interpreter with one that has AddressSanitizer's runtime. Preloading that instead would affect every
    program that a test starts, and end wherever a test preloads a library of its own.
    """
    config = sysconfig.get_config_vars()
    libraries = f"-lpython{config['LDVERSION']} {config['LIBS']} {config['SYSLIBS']} {config['LINKFORSHARED']}".split()
    folders = f"-L{config['LIBDIR']}", f"-L{config['LIBPL']}", f"-Wl,-rpath,{config['LIBDIR']}"
    exceptions = "-Wl,--no-as-needed", "-lstdc++"  # the runtime looks for C++'s `throw` only at its start
    PYTHON.unlink()
    command = ["cc", "-fsanitize=address", "-xc", "-", "-o", PYTHON, *folders, *libraries, *exceptions]
    subprocess.run(command, input=INTERPRETER, text=True, check=True)


def run(*arguments: str) -> tuple[int, list[str]]:
    """Run the sanitized Python. Returns its exit code, and the reports of it and of its descendants."""
    with tempfile.TemporaryDirectory() as reports:
        Path(reports).chmod(0o777)  # some tests change their user
        address = "detect_leaks=0:handle_abort=1:allocator_may_return_null=1:verify_asan_link_order=0"
        variables = {
            "ASAN_OPTIONS": f"log_path={reports}/address:{address}",
            "UBSAN_OPTIONS": f"log_path={reports}/undefined:print_stacktrace=1:suppressions={SUPPRESSIONS}",
            "PYTHONMALLOC": "malloc",  # so that the buffers that Python passes have guarded bounds
            "PATH": f"{HOME}/bin:{os.environ['PATH']}",
        }
        environment = os.environ | cargo_variables() | variables
        code = subprocess.run([PYTHON, *arguments], cwd=ROOT, env=environment, check=False).returncode
        return code, [path.read_text(errors="replace") for path in sorted(Path(reports).iterdir())]


def run_tests(*arguments: str) -> bool:
    """Run pytest, and print the reports. Returns True if the tests have passed without any."""
    code, reports = run("-m", "pytest", *arguments)
    print(*reports, f"Processes with a sanitizer's report: {len(reports)}", sep="\n")
    return code == 0 and not reports


if __name__ == "__main__":
    build()
    sys.exit(not run_tests(*(sys.argv[1:] or chain(*TESTS.values()))))
