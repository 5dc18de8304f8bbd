"""Builds `deploy/Dockerfile` with Podman, without an image registry, a daemon or control groups.

The bases stand in for the official ones: a minimal Debian from `debootstrap`, and the same with this machine's Rust
toolchain. They are kept in `build/images`, as is the image until a source file changes.
"""

import fcntl
import hashlib
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
STORE = (ROOT / "build" / "images").resolve()
STORAGE = "--root", str(STORE / "storage"), "--runroot", str(STORE / "run"), "--storage-driver", "vfs"
BUILDAH = "buildah", *STORAGE
PODMAN = "podman", *STORAGE, "--events-backend", "none"
SUITE = "bookworm"
RUN_BASE, BUILD_BASE, IMAGE = "localhost/run-base", "localhost/build-base", "localhost/seriatim"
CERTIFICATES = "/etc/machine-certificates.crt"
HOST_FILES = {"/etc/pip.conf": "/etc/pip.conf", "/etc/ssl/certs/ca-certificates.crt": CERTIFICATES}
"""How this machine reaches its package indexes, and the paths in a base. The certificates get a path of their own
because the build installs Debian's.
"""
ENVIRONMENT = {
    "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
    **dict.fromkeys(("PIP_CERT", "CARGO_HTTP_CAINFO"), CERTIFICATES),
}


def output(*command: str | Path) -> str:
    """Run a command, and return what it printed."""
    return subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def image_ids(*selection: str) -> list[str]:
    return output(*PODMAN, "images", "--quiet", *selection).split()


def bootstrap(folder: Path, *packages: str) -> None:
    """Install a minimal Debian in `folder`."""
    output("debootstrap", "--variant=minbase", f"--include={','.join(('apt', *packages))}", SUITE, folder)
    shutil.rmtree(folder / "var/cache/apt/archives")
    for host_path, image_path in HOST_FILES.items():
        if Path(host_path).exists():
            shutil.copy(host_path, f"{folder}{image_path}")


def add_rust(folder: Path) -> None:
    """Copy this machine's Rust toolchain into the Debian in `folder`."""
    sysroot = Path(output("rustc", "--print", "sysroot"))
    output("cp", "--archive", sysroot / "bin", sysroot / "lib", folder / "usr/local")


def import_base(folder: Path, name: str) -> None:
    container = output(*BUILDAH, "from", "scratch")
    output("cp", "--archive", f"{folder}/.", output(*BUILDAH, "mount", container))
    output(*BUILDAH, "config", *(f"--env={name}={value}" for name, value in ENVIRONMENT.items()), container)
    output(*BUILDAH, "commit", "--quiet", "--rm", container, name)


def source_digest(profile: str) -> str:
    digest = hashlib.sha256(profile.encode())
    for name in output("git", "ls-files", "-co", "--exclude-standard", ":!tests", ":!*.md", ":!*.yaml").splitlines():
        if (ROOT / name).is_file():
            digest.update(name.encode() + (ROOT / name).read_bytes())
    return digest.hexdigest()[:16]


def image() -> str:
    """Return the name of the image of this source tree. Skips the test if this machine cannot build it."""
    if os.geteuid() != 0 or not all(map(shutil.which, ("podman", "buildah", "debootstrap"))):
        pytest.skip("needs root, podman, buildah and debootstrap")
    profile = os.environ.get("SERIATIM_PROFILE", "quick")
    name = f"{IMAGE}:{source_digest(profile)}"
    STORE.mkdir(parents=True, exist_ok=True)
    with (STORE / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not image_ids(BUILD_BASE):
            with tempfile.TemporaryDirectory(dir=STORE) as scratch:
                bootstrap(folder := Path(scratch, "debian"))
                import_base(folder, RUN_BASE)
                add_rust(folder)
                import_base(folder, BUILD_BASE)
        if not image_ids(name):
            if outdated := image_ids(IMAGE):
                output(*BUILDAH, "rmi", "--force", *outdated)
            arguments = f"BUILD_BASE={BUILD_BASE}", f"RUN_BASE={RUN_BASE}", f"SERIATIM_PROFILE={profile}"
            # The driver `vfs` would copy the whole image for each layer.
            options = ["--isolation=chroot", "--layers=false", "--pull=never", "--file=deploy/Dockerfile"]
            options += [f"--build-arg={argument}" for argument in arguments]
            subprocess.run([*PODMAN, "build", *options, "--tag", name, "."], cwd=ROOT, check=True)
    return name
