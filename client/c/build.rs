//! Sets the shared library's link options.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-cdylib-link-arg=-Wl,-soname,libseriatim_c.so,--no-undefined");
    // `dlclose` must not unmap the code: the conductor thread briefly outlives its client, and fork handlers remain.
    println!("cargo::rustc-cdylib-link-arg=-Wl,-z,nodelete");
}
