//! Sets the shared library's link options.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    // The JVM unloads the library with its class loader, but the handlers of forks and of the exit remain.
    println!("cargo::rustc-cdylib-link-arg=-Wl,-z,nodelete");
}
