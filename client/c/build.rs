//! Sets the shared library's link options.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-cdylib-link-arg=-Wl,-soname,libseriatim_c.so,--no-undefined");
    // A client's thread ends shortly after the client, and fork handlers stay, so `dlclose` must not unmap the code.
    println!("cargo::rustc-cdylib-link-arg=-Wl,-z,nodelete");
}
