//! The limit on each sender's in-flight bytes.

use crate::harness::{TestSequencer, command, new_order};
use messages::durability::Durability::{self, Fsync, Relaxed};
use sequencer::ingress::in_flight::{InFlightBytes, InFlightTable};
use sequencer::limits::SENDER_IN_FLIGHT_BYTES_MAX;

/// Sends orders until the in-flight limit stops them, and returns the bytes sent. Gives up at twice the limit.
fn flood(node: &mut TestSequencer, in_flight: &mut InFlightBytes) -> usize {
    let logon = node.log_on();
    let mut sent_bytes = 0;
    for number in 1.. {
        if sent_bytes > 2 * SENDER_IN_FLIGHT_BYTES_MAX || !node.sequencer.is_below_in_flight_limit(in_flight) {
            break;
        }
        let order = command(logon, number, &new_order(number));
        node.send(&order);
        in_flight.add(node.sequencer.open_block(), order.len());
        sent_bytes += order.len();
    }
    sent_bytes
}

fn node_with_committed_epoch(durability: Durability) -> TestSequencer {
    let mut node = TestSequencer::new(durability);
    assert!(node.commit(), "the epoch");
    node
}

#[test]
fn a_connection_is_stopped_at_its_in_flight_limit() {
    let (mut node, mut in_flight) = (node_with_committed_epoch(Fsync), InFlightBytes::default());
    let sent_bytes = flood(&mut node, &mut in_flight);
    assert!((SENDER_IN_FLIGHT_BYTES_MAX..SENDER_IN_FLIGHT_BYTES_MAX + 256).contains(&sent_bytes));
    assert!(!node.sequencer.is_below_in_flight_limit(&mut in_flight));
}

#[test]
fn a_user_has_one_limit_for_all_connections_and_the_operator_one_per_connection() {
    let (mut node, mut table) = (node_with_committed_epoch(Fsync), InFlightTable::default());
    flood(&mut node, table.of(0, Some(3)));
    flood(&mut node, table.of(1, None));
    let mut is_below_limit = |connection, user| node.sequencer.is_below_in_flight_limit(table.of(connection, user));
    assert_eq!(
        [is_below_limit(0, Some(3)), is_below_limit(2, Some(3)), is_below_limit(2, Some(4))],
        [false, false, true]
    );
    assert_eq!([is_below_limit(1, None), is_below_limit(2, None)], [false, true]);
}

#[test]
fn persisted_bytes_do_not_count() {
    let (mut node, mut in_flight) = (node_with_committed_epoch(Fsync), InFlightBytes::default());
    flood(&mut node, &mut in_flight);
    assert!(node.sequencer.next_block().is_some());
    assert!(!node.sequencer.is_below_in_flight_limit(&mut in_flight), "handed over is not committed");
    let index = node.sequencer.log_position().index;
    node.sequencer.persisted(index);
    assert!(node.sequencer.is_below_in_flight_limit(&mut in_flight));
    assert_eq!(in_flight.after(index), 0);
}

#[test]
fn only_committed_blocks_are_subtracted() {
    let mut in_flight = InFlightBytes::default();
    for (block, bytes) in [(3, 10), (3, 5), (4, 0), (5, 7)] {
        in_flight.add(block, bytes);
    }
    assert_eq!([2, 3, 4, 5].map(|index| in_flight.after(index)), [22, 7, 7, 0]);
}

#[test]
fn relaxed_durability_has_no_in_flight_limit() {
    let (mut node, mut in_flight) = (node_with_committed_epoch(Relaxed), InFlightBytes::default());
    assert!(flood(&mut node, &mut in_flight) > 2 * SENDER_IN_FLIGHT_BYTES_MAX);
}
