//! Compiles Aeron's C client. The Python extension does not use this crate: CMake builds its Aeron, with the driver.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

const SOURCE_MANIFEST: &str = "../../native/aeron-source/Cargo.toml";
const ADDITIONS: [&str; 4] = [
    "../../aeron/io/c/client_commands.c",
    "../../aeron/io/c/client_conductor.c",
    "../../aeron/io/c/client_warnings.c",
    "../../aeron/io/c/clock_steps.c",
];
/// The results of Aeron's CMake checks on Linux without libbsd.
const DEFINITIONS: [&str; 7] = [
    "_DEFAULT_SOURCE",
    "DISABLE_BOUNDS_CHECKS",
    "HAVE_DEV_URANDOM",
    "HAVE_FALLOCATE",
    "HAVE_POSIX_FALLOCATE",
    "HAVE_POSIX_MEMALIGN",
    "HAVE_STRUCT_MMSGHDR",
];

fn main() {
    println!("cargo::rerun-if-changed={SOURCE_MANIFEST}");
    for file in ADDITIONS {
        println!("cargo::rerun-if-changed={file}");
    }
    assert_eq!(env::var("CARGO_CFG_TARGET_OS").as_deref(), Ok("linux"), "the client runs only on Linux");
    let aeron = aeron_source();
    let (client, driver) = (aeron.join("aeron-client/src/main/c"), aeron.join("aeron-driver/src/main/c"));
    let version = fs::read_to_string(aeron.join("version.txt")).expect("Aeron's sources have a version");
    let mut build = cc::Build::new();
    for (part, number) in ["MAJOR", "MINOR", "PATCH"].iter().zip(version.trim().split('.')) {
        build.define(&format!("AERON_VERSION_{part}"), number);
    }
    for name in DEFINITIONS {
        build.define(name, None);
    }
    build
        .define("AERON_VERSION_TXT", &*format!("{:?}", version.trim()))
        .define("AERON_VERSION_GITSHA", "\"unknown\"")
        .define("_FILE_OFFSET_BITS", "64")
        .std("gnu11")
        .warnings(false)
        .include(&client)
        .include(&driver)
        .files(c_files(&client))
        .file(driver.join("aeron_driver_context.c")) // for `aeron_is_driver_active`; the linker drops the rest
        .files(ADDITIONS)
        // The crates that call Aeron follow this one on the linker's command line.
        .link_lib_modifier("+whole-archive")
        .compile("seriatim_aeron");
}

/// Returns the directory of Aeron's sources, which Cargo downloads and verifies, as in `native/aeron_source.py`.
fn aeron_source() -> PathBuf {
    let mut cargo = Command::new(env::var_os("CARGO").expect("Cargo runs this script"));
    cargo.args(["metadata", "--locked", "--format-version", "1", "--manifest-path", SOURCE_MANIFEST]);
    let output = cargo.stderr(Stdio::inherit()).output().expect("Cargo can be started");
    let metadata = String::from_utf8_lossy(&output.stdout);
    let manifests = metadata.split(r#""manifest_path":""#).skip(1).filter_map(|rest| rest.split('"').next());
    let found = manifests.filter_map(|manifest| Path::new(manifest).parent()).find(|folder| {
        folder.file_name().is_some_and(|name| name.to_string_lossy().starts_with("libaeron_driver-sys"))
    });
    found.expect("cannot download Aeron's sources; run `cargo fetch` in native/aeron-source").join("aeron")
}

fn c_files(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).expect("Aeron's sources are readable") {
        match entry.expect("Aeron's sources are readable").path() {
            path if path.is_dir() => files.extend(c_files(&path)),
            path if path.extension().is_some_and(|extension| extension == "c") => files.push(path),
            _ => {}
        }
    }
    files.sort();
    files
}
