//! Reports of commands that a gateway with schema version 5 logged are regenerated as that gateway sent them.

use crate::harness::OrderFixture;
use engine::logic::ORDER_ADDRESSING;
use fix::trading::execution::Version::Fix50;

/// Recorded at commit eec19dc: each request as a comment, its command in hex after `>`, and the reports after `<`.
/// Do not regenerate the file: it must keep the old gateway's output.
const RECORDING: &str = include_str!("schema_5.txt");

#[test]
fn reports_of_an_older_gateway_are_regenerated_unchanged() {
    let lines = |prefix| RECORDING.lines().filter_map(move |line| line.strip_prefix(prefix));
    let mut fixture = OrderFixture::with_logic_version(&[Fix50], ORDER_ADDRESSING - 1);
    for hex in lines("> ") {
        let byte = |offset| u8::from_str_radix(&hex[offset..offset + 2], 16).expect("hex");
        fixture.execute(1, &(0..hex.len()).step_by(2).map(byte).collect::<Vec<_>>());
    }
    assert_eq!(fixture.clients[0].reports, lines("< ").collect::<Vec<_>>());
}
