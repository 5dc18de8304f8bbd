//! A new leader inherits the logons of its predecessor, and resends what their clients have missed.

use crate::drop_copies::drop_copy;
use crate::egress_harness::{EgressHarness, RecordingOutboxes};
use crate::harness::{TestSequencer, command, instrument, new_order, sell_order};
use crate::timed_work::cancel_on;
use engine::message;
use engine::rows::EventRow;
use messages::cancel_on::CancelOn;
use messages::durability::Durability::{self, Fsync, Quorum};
use sequencer::client::egress_frames::read_resend;
use sequencer::client::rows::RowCallback;
use sequencer::client::{ClientSession, Logon};
use sequencer::egress::Egress;
use sequencer::egress::recent::{RecentEvents, ResendFrom};
use sequencer::ingress::intake::{Claim, INHERITED};
use sequencer::replica::Replica;
use sequencer::session::drop_copies::CopyPosition;

const CLIENT: u64 = 77;

fn leader(node: TestSequencer) -> EgressHarness {
    EgressHarness { node, egress: Egress::new(RecordingOutboxes::default(), Quorum) }
}

/// Places an order with cancel on disconnect, then fails over. Returns the new leader and the client's resume claim.
fn successor(durability: Durability) -> (EgressHarness, Claim) {
    let mut old = leader(TestSequencer::new(Quorum));
    let logon = old.log_on(Claim { instance: CLIENT, ..Claim::default() }, 1);
    for (number, body) in (1..).zip([instrument(), cancel_on(CancelOn(1)), new_order(1)]) {
        old.send(1, &command(logon, number, &body));
    }
    old.run_for(1);
    let claim = Claim { session: logon.session, instance: CLIENT, resumes: true, ..Claim::default() };
    (leader(old.node.restarted(durability)), claim)
}

fn has_orders(harness: &mut EgressHarness, claim: Claim) -> bool {
    harness.run_for(1);
    assert_eq!(harness.node.replayed().state_hash(), harness.node.sequencer.replica().state_hash());
    harness.node.sequencer.replica().engine().has_orders(claim.session)
}

#[test]
fn a_client_that_reconnects_keeps_its_logon_and_its_orders() {
    let (mut harness, claim) = successor(Quorum);
    let resumed = harness.log_on(claim, 2);
    assert_eq!((resumed.epoch, resumed.is_moved, harness.node.sequencer.has_inherited_logons()), (1, true, false));
    harness.disconnect(INHERITED);
    assert!(has_orders(&mut harness, claim));
    harness.disconnect(2);
    assert!(!has_orders(&mut harness, claim));
}

#[test]
fn the_orders_of_a_client_that_does_not_reconnect_in_time_are_cancelled() {
    let (mut harness, claim) = successor(Quorum);
    assert!(has_orders(&mut harness, claim));
    harness.disconnect(INHERITED);
    assert!(!has_orders(&mut harness, claim));
}

#[test]
fn the_takeover_of_an_inherited_session_is_immediate_and_triggers_cancel_on_disconnect() {
    let (mut harness, claim) = successor(Quorum);
    let logon = harness.log_on(Claim { instance: CLIENT + 1, resumes: false, yields: true, ..claim }, 2);
    assert_eq!((logon.epoch, has_orders(&mut harness, claim)), (2, false));
}

#[test]
fn a_single_node_inherits_no_logon() {
    let (mut harness, claim) = successor(Fsync);
    assert!(!harness.node.sequencer.has_inherited_logons() && !has_orders(&mut harness, claim));
}

/// Returns the commands that fund [`instrument`] with a taker fee of 1%, and the operator's wallets.
fn funded_market() -> [[u8; 128]; 5] {
    let (mut bodies, assets) = ([[0; 128]; 5], [[b'B'; 16], [b'Q'; 16]]);
    for (index, asset) in assets.iter().enumerate() {
        message!(define_asset_codec::DefineAssetEncoder, bodies[index], |it| it.asset(asset).decimals(2));
        message!(deposit_codec::DepositEncoder, bodies[2 + index], |it| {
            it.source(asset).number(1).asset(asset);
            it.amount_encoder().low(1_000);
        });
    }
    let terms = instrument();
    bodies[4][..terms.len()].copy_from_slice(&terms); // both messages begin with the same fields
    message!(define_funded_instrument_codec::DefineFundedInstrumentEncoder, bodies[4], |it| {
        it.base_asset(&assets[0]).quote_asset(&assets[1]).taker_fee(10_000).fee_cap(10_000)
    });
    bodies
}

/// Lets two sessions trade, one of which subscribes to the other's drop copies. Returns the log, the subscriber's logon
/// and the frames sent to the subscriber.
fn trade_with_drop_copies() -> (Vec<Vec<u8>>, Logon, Vec<Vec<u8>>) {
    let mut harness = leader(TestSequencer::new(Quorum));
    let [source, subscriber] = [1, 2].map(|connection| harness.log_on(Claim::default(), connection));
    let operator = harness.log_on(Claim::default(), 3);
    for (number, body) in (1..).zip(funded_market()) {
        harness.send(3, &command(operator, number, &body));
    }
    harness.send(1, &command(source, 1, &instrument()));
    harness.send(2, &command(subscriber, 1, &drop_copy(source.session, true)));
    for round in 0..4 {
        // A trade between the two sessions, then a self-trade by the source, which yields two copies in one frame.
        harness.send(1, &command(source, 2 + 3 * round, &new_order(10 + round)));
        harness.send(2, &command(subscriber, 2 + round, &sell_order(20 + round)));
        harness.send(1, &command(source, 3 + 3 * round, &new_order(30 + round)));
        harness.send(1, &command(source, 4 + 3 * round, &sell_order(40 + round)));
    }
    harness.run_for(1);
    let mut frames = harness.frames(2);
    let logon = crate::egress_harness::decode_logon(&frames.remove(0));
    (harness.node.log, logon, frames)
}

#[test]
fn a_resend_continues_the_old_leaders_stream_and_flags_missing_drop_copies() {
    let (log, logon, frames) = trade_with_drop_copies();
    let fees = frames.iter().filter_map(|frame| EventRow::from_body(&frame[48..])?.fee());
    assert!(fees.map(|fee| fee.units).eq([10; 4]), "the subscriber's own fills");
    let mut outcomes = std::collections::BTreeSet::new();
    for capacity in [1, 2, 7, 30, 1_000] {
        let (mut replica, mut recent) = (Replica::default(), RecentEvents::after(0, capacity));
        for block in &log {
            let applied = replica.apply_block(block, |frame, applied, replica| {
                recent.record(frame, applied, replica.events(), replica.sessions().copies())
            });
            applied.expect("the next block");
        }
        let event_count = replica.sessions().get(logon.session).expect("the session").event_count;
        let mut client = ClientSession::new(logon);
        client.copies = CopyPosition::after(0);
        for (received, frame) in frames.iter().enumerate() {
            let mut resent = Vec::new();
            let from = ResendFrom { correlation_id: 9, last_event: client.last_event().number, copies: client.copies };
            recent.resend(logon.session, from, event_count, |write| {
                let mut buffer = [0; 512];
                let length = write(&mut buffer);
                resent.push(buffer[..length].to_vec());
            });
            let has_copies = resent.first().map(|first| read_resend(first).expect("a Resend").1);
            let is_due =
                |frame: &&Vec<u8>| has_copies == Some(true) || crate::egress_harness::split_copy(frame).0.is_none();
            assert!(resent.is_empty() || resent[1..].iter().eq(frames[received..].iter().filter(is_due)));
            assert!(capacity < 1_000 || has_copies == Some(true));
            outcomes.insert(has_copies);
            client.read(frame, 0, &mut RowCallback::new(|_| {}));
        }
    }
    assert_eq!(outcomes.len(), 3, "nothing, only its own events, and all");
}
