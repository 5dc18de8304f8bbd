//! The committed header is the one that cbindgen generates.

#![cfg(test)]

use std::{env, fs};

const HEADER: &str = "include/seriatim.h";
const SOURCES: [&str; 4] =
    ["src/lib.rs", "../rust/src/event.rs", "../../engine/src/protocol/rows.rs", "../../marketdata/src/update.rs"];
/// The schema's enums that rows and errors hold as integers.
const ENUMS: &str = "side ord_type time_in_force liquidity outcome_kind reject_reason cancel_reason missed_reason \
                     refusal_reason follow_end trading_phase";

#[test]
fn the_header_is_fresh() {
    env::set_current_dir("..").unwrap();
    let enums = ENUMS.split(' ').map(|name| format!("../../schemas/rust/src/{name}.rs"));
    let builder = cbindgen::Builder::new().with_config(cbindgen::Config::from_file("cbindgen.toml").unwrap());
    let builder = SOURCES.map(String::from).into_iter().chain(enums).fold(builder, cbindgen::Builder::with_src);
    let mut generated = Vec::new();
    builder.generate().unwrap().write(&mut generated);
    if env::var_os("UPDATE_HEADER").is_some() {
        fs::write(HEADER, &generated).unwrap();
    }
    let is_fresh = fs::read(HEADER).unwrap() == generated;
    assert!(is_fresh, "{HEADER} is stale; run `UPDATE_HEADER=1 cargo test -p seriatim-c-header`");
}
