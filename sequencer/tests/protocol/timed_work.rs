//! Ticks and unsolicited events: expiries, scheduled phases, incremental cancels, and cancels when a logon ends.

use crate::drop_copies::drop_copy;
use crate::egress_harness::{EgressHarness, sent};
use crate::harness::{SECOND_NS, TestSequencer, body, command, instrument, logoff, new_order, takeover};
use engine::event::{CancelReason, Event};
use engine::limits::FRAME_STEPS_MAX;
use engine::message;
use messages::durability::Durability::Fsync;
use messages::{cancel_on::CancelOn, optional_side::OptionalSide, ord_type::OrdType, side::Side};
use messages::{cancelled_codec, mass_cancelled_codec, rejected_codec, session_closed_codec, session_opened_codec};
use messages::{
    exec_inst::ExecInst, self_trade_prevention::SelfTradePrevention, time_in_force::TimeInForce,
    trading_phase::TradingPhase,
};
use sequencer::ingress::intake::{Attached, Claim};

const TRADER: u32 = 1;
const WATCHER: u32 = 3;
const CANCELLED: u16 = cancelled_codec::SBE_TEMPLATE_ID;
const DISCONNECT: CancelOn = CancelOn(1);
const LOGOFF: CancelOn = CancelOn(2);

fn good_till_date_order(cl_ord_id: u64, expire_time_ns: i64) -> Vec<u8> {
    body(|bytes| {
        message!(new_order_extended_codec::NewOrderExtendedEncoder, bytes, |order| {
            order.cl_ord_id(cl_ord_id).price(100).stop_px_opt(None).order_qty(10).display_qty_opt(None);
            order.min_qty_opt(None).expire_time(expire_time_ns).instrument(1).account(0).self_trade_group(0);
            order.side(Side::Buy).ord_type(OrdType::Limit).time_in_force(TimeInForce::GoodTillDate);
            order.instructions(ExecInst(0));
            order.self_trade_prevention(SelfTradePrevention::None)
        })
    })
}

pub fn cancel_on(bits: CancelOn) -> Vec<u8> {
    body(|bytes| {
        message!(configure_session_codec::ConfigureSessionEncoder, bytes, |configure| {
            configure.grace_opt(None).cancel_on(bits)
        })
    })
}

fn mass_cancel() -> Vec<u8> {
    body(|bytes| {
        message!(mass_cancel_codec::MassCancelEncoder, bytes, |cancel| {
            cancel.instrument_opt(None).side(OptionalSide::Both).account_opt(None)
        })
    })
}

/// Returns a harness with an instrument, a trader and a subscriber to that trader.
fn harness() -> (EgressHarness, Attached) {
    let mut harness = EgressHarness::new(TestSequencer::new(Fsync));
    let trader = harness.log_on(Claim::default(), TRADER);
    let watcher = harness.log_on(Claim::default(), WATCHER);
    harness.send(TRADER, &command(trader, 1, &instrument()));
    harness.send(WATCHER, &command(watcher, 1, &drop_copy(trader.session, true)));
    harness.run_for(1);
    harness.events_sent(TRADER);
    harness.events_sent(WATCHER);
    (harness, trader)
}

/// Adds a resting order and a cancel-on-disconnect setting for the trader.
fn harness_with_an_order(bits: CancelOn) -> (EgressHarness, Attached) {
    let (mut harness, trader) = harness();
    harness.send(TRADER, &command(trader, 2, &cancel_on(bits)));
    harness.send(TRADER, &command(trader, 3, &new_order(1)));
    harness.run_for(1);
    harness.events_sent(TRADER);
    harness.events_sent(WATCHER);
    (harness, trader)
}

fn assert_replay_matches(harness: &EgressHarness) {
    assert_eq!(harness.node.replayed().state_hash(), harness.node.sequencer.replica().state_hash());
}

#[test]
fn an_expiring_order_triggers_a_tick_and_its_cancel_has_no_command_number() {
    let (mut harness, trader) = harness();
    let until_ns = harness.node.now_ns + SECOND_NS / 2;
    harness.send(TRADER, &command(trader, 2, &good_till_date_order(1, until_ns)));
    assert_eq!(harness.run_for(1), 1);
    harness.events_sent(TRADER);
    harness.events_sent(WATCHER);
    assert_eq!(harness.run_for(SECOND_NS / 2 - 2), 0, "not yet");
    assert_eq!(harness.run_for(2), 1, "a tick, long before an idle log would get one");
    assert_eq!(harness.events_sent(TRADER), [sent(CANCELLED, trader.session, 0, 0, false)]);
    assert_eq!(harness.events_sent(WATCHER), [sent(CANCELLED, trader.session, 0, 0, false)]);
    assert_eq!(harness.run_for(SECOND_NS / 2), 0, "nothing is left");
    assert_replay_matches(&harness);
}

#[test]
fn at_most_one_tick_is_unexecuted_and_it_precedes_new_commands() {
    let (mut harness, trader) = harness();
    let until_ns = harness.node.now_ns + 100;
    harness.send(TRADER, &command(trader, 2, &good_till_date_order(1, until_ns)));
    harness.run_for(1);
    let before = harness.node.sequencer.positions().stamped;
    for _ in 0..3 {
        harness.node.now_ns += 3 * SECOND_NS;
        harness.node.sequencer.advance_time(harness.node.now_ns).expect("a small step");
        assert_eq!(harness.node.sequencer.positions().stamped, before + 1);
    }
    harness.send(TRADER, &command(trader, 3, &new_order(2)));
    harness.events_sent(TRADER);
    assert_eq!(harness.run_for(1), 2);
    let templates: Vec<_> = harness.events_sent(TRADER).iter().map(|event| (event.template, event.number)).collect();
    assert_eq!(templates[0], (CANCELLED, 0));
    assert_eq!(templates[1].1, 3);
}

#[test]
fn a_phase_changes_on_time_while_a_tick_is_in_flight() {
    let (mut harness, trader) = harness();
    for id in 1..=2 * u64::from(FRAME_STEPS_MAX) {
        harness.send(TRADER, &command(trader, 1 + id, &new_order(id)));
    }
    let closes_ns = harness.node.now_ns + 100;
    let closing = body(|bytes| {
        message!(schedule_phase_codec::SchedulePhaseEncoder, bytes, |entry| {
            entry.instrument(1).phase(TradingPhase::Closed).time(closes_ns).interval(0)
        })
    });
    harness.send(TRADER, &command(trader, 514, &closing));
    harness.send(TRADER, &command(trader, 515, &mass_cancel()));
    harness.run_for(1);
    harness.events_sent(TRADER);
    harness.node.sequencer.advance_time(closes_ns - 1).expect("a small step");
    let stamped_before = harness.node.sequencer.positions().stamped;
    for after_ns in [0, 1] {
        harness.node.now_ns = closes_ns + after_ns;
        harness.node.sequencer.advance_time(harness.node.now_ns).expect("a small step");
        assert_eq!(
            harness.node.sequencer.positions().stamped,
            stamped_before + 1,
            "the close adds exactly one tick after the mass cancel's pending tick"
        );
    }
    harness.send(TRADER, &command(trader, 516, &new_order(1_000)));
    harness.run_for(1);
    let events_sent = harness.events_sent(TRADER);
    let response = events_sent.iter().find(|event| event.number == 516).expect("a response");
    assert_eq!(response.template, rejected_codec::SBE_TEMPLATE_ID, "the instrument has closed");
    assert_replay_matches(&harness);
}

#[test]
fn incremental_work_continues_tick_by_tick_with_commands_in_between() {
    let (mut harness, trader) = harness();
    let orders = 2 * u64::from(FRAME_STEPS_MAX) + 10;
    for id in 1..=orders {
        harness.send(TRADER, &command(trader, 1 + id, &new_order(id)));
    }
    harness.run_for(1);
    harness.events_sent(TRADER);
    harness.send(TRADER, &command(trader, orders + 2, &mass_cancel()));
    assert_eq!(harness.run_for(1), 1);
    let first = harness.events_sent(TRADER);
    let response = sent(mass_cancelled_codec::SBE_TEMPLATE_ID, trader.session, orders + 2, FRAME_STEPS_MAX, true);
    assert_eq!((first.len(), first.last()), (FRAME_STEPS_MAX as usize + 1, Some(&response)));
    harness.send(TRADER, &command(trader, orders + 3, &new_order(orders + 1)));
    assert_eq!(harness.run_for(1), 2, "a command and a tick");
    assert_eq!(harness.events_sent(TRADER).iter().filter(|event| event.number == 0).count(), FRAME_STEPS_MAX as usize);
    assert_eq!(harness.run_for(1), 1, "the last tick");
    let rest = harness.events_sent(TRADER);
    let done = sent(mass_cancelled_codec::SBE_TEMPLATE_ID, trader.session, 0, 10, false);
    assert_eq!((rest.len(), rest.last()), (11, Some(&done)));
    assert_eq!(harness.node.sequencer.replica().engine().live_orders(), 1, "the order placed after the mass cancel");
    assert_eq!(harness.run_for(1), 0);
    assert_replay_matches(&harness);
}

#[test]
fn cancel_on_disconnect_removes_the_orders_and_subscribers_get_the_cancels() {
    let (mut harness, trader) = harness_with_an_order(DISCONNECT);
    harness.disconnect(TRADER);
    harness.run_for(1);
    assert_eq!(harness.events_sent(WATCHER), [sent(CANCELLED, trader.session, 0, 0, false)]);
    assert_eq!(harness.node.sequencer.replica().engine().live_orders(), 0);
    assert_replay_matches(&harness);
}

#[test]
fn a_takeover_ends_the_previous_logon_and_receives_its_cancels() {
    let (mut harness, trader) = harness_with_an_order(DISCONNECT);
    harness.log_on(takeover(trader.session), 2);
    harness.run_for(1);
    let opened = session_opened_codec::SBE_TEMPLATE_ID;
    let expected = [sent(opened, trader.session, 0, 0, false), sent(CANCELLED, trader.session, 0, 0, false)];
    assert_eq!(harness.events_sent(2), expected);
    assert_eq!(harness.events_sent(WATCHER), expected[1..]);
    assert_replay_matches(&harness);
}

#[test]
fn a_logoff_gets_its_cancels_before_its_response() {
    let (mut harness, trader) = harness_with_an_order(LOGOFF);
    harness.send(TRADER, &command(trader, 4, &logoff()));
    harness.run_for(1);
    let closed = session_closed_codec::SBE_TEMPLATE_ID;
    let expected = [sent(CANCELLED, trader.session, 4, 0, false), sent(closed, trader.session, 4, 1, true)];
    assert_eq!(harness.events_sent(TRADER), expected);
    assert_replay_matches(&harness);
}

#[test]
fn a_restart_ends_all_previous_logons() {
    let (mut harness, _) = harness_with_an_order(DISCONNECT);
    assert_eq!(harness.node.sequencer.replica().engine().live_orders(), 1);
    harness.run_for(1);
    let mut node = harness.node.restarted(Fsync);
    while node.commit() || node.execute() > 0 {}
    assert_eq!(node.sequencer.replica().engine().live_orders(), 0);
    let [Event::Cancelled(cancelled)] = node.executed.0[0].2[..] else { panic!("{:?}", node.executed.0) };
    assert_eq!(cancelled.reason, CancelReason::Disconnected);
    assert_eq!(node.replayed().state_hash(), node.sequencer.replica().state_hash());
}
