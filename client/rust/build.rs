//! Compiles Aeron's C client and, with the feature `driver`, its media driver. The Python extension does not use this
//! crate: CMake builds its Aeron.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

const SOURCE_MANIFEST: &str = "../../native/aeron-source/Cargo.toml";
const ADDITIONS: &str = "../../aeron/io/c";
const CLIENT_ADDITIONS: [&str; 4] = ["client_commands.c", "client_conductor.c", "client_warnings.c", "clock_steps.c"];
const DRIVER_SETTINGS: &str = "src/driver/settings.c";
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
const DRIVER_DEFINITIONS: [&str; 5] = ["AERON_DRIVER", "HAVE_EPOLL", "HAVE_POLL", "HAVE_RECVMMSG", "HAVE_SENDMMSG"];
const ONLY_LINUX: &str = "Seriatim runs only on Linux. Build it there, or in a Linux container or virtual machine.";

fn main() {
    for path in [SOURCE_MANIFEST, ADDITIONS, DRIVER_SETTINGS] {
        println!("cargo::rerun-if-changed={path}");
    }
    if env::var("CARGO_CFG_TARGET_OS").as_deref() != Ok("linux") {
        println!("cargo::error={ONLY_LINUX}");
        return;
    }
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
        .include(&driver);
    let has_driver = env::var_os("CARGO_FEATURE_DRIVER").is_some();
    if has_driver {
        add_driver(&mut build, &driver);
    } else {
        build.file(driver.join("aeron_driver_context.c")); // for `aeron_is_driver_active`; the linker drops the rest
        build.files(CLIENT_ADDITIONS.map(|name| Path::new(ADDITIONS).join(name)));
    }
    // The crates that call Aeron follow this one on the linker's command line.
    build.files(c_files(&client)).link_lib_modifier("+whole-archive").compile("seriatim_aeron");
    if has_driver {
        check_redirects();
    }
}

/// Fails the build if a redirect has matched no call. The script names it.
fn check_redirects() {
    let library = Path::new(&env::var_os("OUT_DIR").expect("Cargo runs this script")).join("libseriatim_aeron.a");
    let status = Command::new("sh").arg(Path::new(ADDITIONS).join("check_redirects.sh")).arg(library).status();
    if !status.expect("sh can be started").success() {
        std::process::exit(1);
    }
}

/// Adds the driver's files and all our additions to a build that has no files yet.
fn add_driver(build: &mut cc::Build, driver: &Path) {
    for name in DRIVER_DEFINITIONS {
        build.define(name, None);
    }
    let list = fs::read_to_string(Path::new(ADDITIONS).join("redirects.txt")).expect("the list is readable");
    let mut redirected = BTreeMap::new();
    for (file, definition) in list.lines().filter(|line| !line.starts_with('#')).filter_map(|it| it.split_once(' ')) {
        let own_build = redirected.entry(driver.join(file)).or_insert_with(|| build.clone());
        own_build.flag(format!("-D{definition}"));
        if definition.starts_with("memset=") {
            own_build.flag("-Wp,-U_FORTIFY_SOURCE"); // a fortified memset is inline, and would keep its own body
        }
    }
    let is_plain = |file: &PathBuf| !redirected.contains_key(file) && !file.ends_with("aeronmd.c");
    build.files(c_files(driver).into_iter().filter(is_plain)).files(c_files(ADDITIONS.as_ref())).file(DRIVER_SETTINGS);
    for (file, mut own_build) in redirected {
        build.objects(own_build.file(file).compile_intermediates());
    }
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
