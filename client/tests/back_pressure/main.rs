//! Back pressure from end to end: a reader's progress, the node's throttles, and the clients' credit.

mod venue;

use client::config::{Claim, MS_NS, SECOND_NS};
use client::wait::{Goal, Wait};
use engine::message;
use engine::rows::CommandRow;
use messages::risk_scope::RiskScope;
use sequencer::throttle::message::Priority;
use sequencer::throttle::reader_pace::majority_limit;
use std::num::NonZeroU32;
use venue::{Trader, Venue};

/// The reader's speed, and that of a flood.
const READS_PER_MS: u64 = 20;
const FLOOD_PER_MS: usize = 200;

/// An immediate order that finds nothing to trade with.
fn order(_: u64) -> CommandRow {
    CommandRow { time_in_force: messages::time_in_force::TimeInForce::ImmediateOrCancel as u8, ..resting(1) }
}

fn resting(cl_ord_id: u64) -> CommandRow {
    let (ord_type, time_in_force) =
        (messages::ord_type::OrdType::Limit as u8, messages::time_in_force::TimeInForce::GoodTillCancel as u8);
    let terms = CommandRow { side: 1, ord_type, time_in_force, price: 1, quantity: 1, ..CommandRow::default() };
    CommandRow { kind: 10, instrument: 1, cl_ord_id, ..terms }
}

fn cancel(orig_cl_ord_id: u64) -> CommandRow {
    CommandRow { kind: 11, orig_cl_ord_id, ..CommandRow::default() }
}

fn encoded(write: impl FnOnce(&mut [u8]) -> usize) -> Vec<u8> {
    let mut body = vec![0; 128];
    let length = write(&mut body);
    body[..length].to_vec()
}

fn mass_cancel() -> Vec<u8> {
    encoded(|body| {
        message!(mass_cancel_codec::MassCancelEncoder, body, |all| all.instrument_opt(None).account_opt(None))
    })
}

fn rate_limit(session: u32, per_s: u32) -> Vec<u8> {
    encoded(|body| {
        message!(set_limits_codec::SetLimitsEncoder, body, |limits| {
            limits.scope(RiskScope::Session).id(session).rate_interval(SECOND_NS).max_messages(per_s);
            limits.max_order_qty_opt(None).max_order_value_opt(None).max_position_opt(None).max_open_orders_opt(None)
        })
    })
}

/// Offers `count` commands, made from their command numbers, and returns how many the link has taken.
fn send(venue: &mut Venue, trader: Trader, count: usize, row: impl Fn(u64) -> CommandRow) -> usize {
    venue.poll(trader);
    let link = &mut venue.links[trader.0];
    let rows: Vec<_> = (link.session(trader.1).next_number().unwrap()..).take(count).map(row).collect();
    link.send_rows(trader.1, &rows)
}

fn flood(trader: Trader) -> impl Fn(&mut Venue) {
    move |venue| _ = send(venue, trader, FLOOD_PER_MS, order)
}

/// Runs for a second, and returns the commands of each trader that were executed in it.
fn rates<const N: usize>(venue: &mut Venue, traders: [Trader; N], programs: impl FnMut(&mut Venue)) -> [u64; N] {
    let before = traders.map(|trader| venue.poll(trader));
    venue.run(1_000, programs);
    std::array::from_fn(|index| venue.poll(traders[index]) - before[index])
}

/// Sends two orders, and checks that those of the last millisecond have their responses.
fn trade_lightly(venue: &mut Venue, trader: Trader) {
    let next_number = venue.links[trader.0].session(trader.1).next_number().unwrap();
    assert_eq!(venue.poll(trader), next_number - 1);
    assert_eq!(send(venue, trader, 2, order), 2);
}

#[test]
fn a_flood_follows_the_reader_and_a_light_sender_notices_nothing() {
    let (mut venue, _) = Venue::new(READS_PER_MS);
    let (heavy, light, mut lag_ms_max) = (venue.client(), venue.client(), 0);
    let mut programs = |venue: &mut Venue| {
        flood(heavy)(venue);
        trade_lightly(venue, light);
        lag_ms_max = lag_ms_max.max(venue.lag_ms());
    };
    venue.run(3_000, &mut programs);
    let [rate] = rates(&mut venue, [heavy], &mut programs);
    assert!((17_000..19_000).contains(&rate), "{rate}");
    assert!(lag_ms_max < 1_000 && venue.lag_ms() < 100, "{lag_ms_max}, then {}", venue.lag_ms());
}

#[test]
fn the_throttle_ends_after_the_flood() {
    let (mut venue, _) = Venue::new(READS_PER_MS);
    let heavy = venue.client();
    venue.run(500, flood(heavy));
    assert_eq!(venue.node.throttler.throttled_sessions, 1);
    venue.run(4_000, |venue| _ = venue.poll(heavy));
    assert_eq!((venue.node.throttler.intake_limit, venue.node.throttler.due_ns()), (None, i64::MAX));
    assert_eq!((venue.node.throttler.throttled_sessions, venue.links[heavy.0].send_capacity(heavy.1)), (0, 65_536));
}

#[test]
fn a_reader_that_keeps_up_or_is_frozen_slows_nobody() {
    for reads_per_ms in [FLOOD_PER_MS as u64 + 1, 0] {
        let (mut venue, _) = Venue::new(READS_PER_MS);
        let heavy = venue.client();
        venue.reads_per_ms = reads_per_ms;
        venue.run(300, |venue| assert_eq!(send(venue, heavy, FLOOD_PER_MS, order), FLOOD_PER_MS));
        assert_eq!(venue.poll(heavy), 300 * FLOOD_PER_MS as u64);
    }
}

#[test]
fn a_reader_that_freezes_releases_the_flood() {
    let (mut venue, _) = Venue::new(READS_PER_MS);
    let heavy = venue.client();
    venue.run(500, flood(heavy));
    venue.reads_per_ms = 0;
    venue.run(1_030, flood(heavy));
    venue.run(100, |venue| assert_eq!(send(venue, heavy, FLOOD_PER_MS, order), FLOOD_PER_MS));
}

#[test]
fn trading_goes_on_while_a_restarted_reader_catches_up() {
    let (mut venue, _) = Venue::new(0);
    let trader = venue.client();
    venue.run(300, flood(trader));
    venue.reads_per_ms = READS_PER_MS;
    venue.run(2_000, |venue| assert_eq!(send(venue, trader, 8, order), 8));
    assert!(venue.node.throttler.intake_limit.is_some());
}

#[test]
fn a_gateway_slows_only_its_heavy_client_whose_cancel_does_not_wait() {
    let (mut venue, _) = Venue::new(READS_PER_MS);
    let gateway = venue.link(true);
    let (heavy, light) = (venue.log_on(gateway, "heavy"), venue.log_on(gateway, "light"));
    let programs = |venue: &mut Venue| {
        flood(heavy)(venue);
        trade_lightly(venue, light);
    };
    for _ in 0..20 {
        venue.run(100, programs);
        flood(heavy)(&mut venue);
        venue.call(heavy, &mass_cancel());
    }
    assert!(rates(&mut venue, [heavy], programs)[0] < 20_000);
}

#[test]
fn a_new_logon_of_a_throttled_session_is_throttled_again_and_later_released() {
    let (mut venue, _) = Venue::new(READS_PER_MS);
    let gateway = venue.link(true);
    let (heavy @ (_, slot), _) = (venue.log_on(gateway, "heavy"), venue.log_on(gateway, "light"));
    venue.run(1_000, flood(heavy));
    let session = venue.links[gateway].session(slot).logon().unwrap().session;
    let other = venue.link(false);
    let slot = venue.links[other].add_session(Claim { session, ..Claim::new(1) }, None);
    venue.links[other].log_on(slot, venue.now_ns).unwrap();
    venue.run(15, |_| {});
    assert!((1..10_000).contains(&venue.links[other].send_capacity(slot)));
    venue.run(1_000, |_| {});
    assert_eq!(venue.links[other].send_capacity(slot), 65_536);
}

#[test]
fn a_sender_gets_one_share_however_many_sessions_it_has() {
    let (mut venue, _) = Venue::new(READS_PER_MS);
    let gateway = venue.link(true);
    let traders = ["one", "many", "many", "many"].map(|tenant| venue.log_on(gateway, tenant));
    let programs = |venue: &mut Venue| traders.iter().for_each(|trader| _ = send(venue, *trader, 50, order));
    venue.run(2_000, programs);
    let [one, many @ ..] = rates(&mut venue, traders, programs);
    assert!(one > 4_000 && one.abs_diff(many.iter().sum()) < one / 10, "{one} and {many:?}");
}

#[test]
fn many_slow_sessions_of_one_sender_are_throttled_too() {
    for row in [order, cancel] {
        let (mut venue, _) = Venue::new(READS_PER_MS);
        let (light, link) = (venue.client(), venue.link(true));
        let traders: [_; 300] = std::array::from_fn(|_| venue.log_on(link, "many"));
        let programs = |venue: &mut Venue| {
            let turn = (venue.now_ns / MS_NS) as usize % 6;
            traders.iter().skip(turn).step_by(6).for_each(|trader| _ = send(venue, *trader, 1, row));
            trade_lightly(venue, light);
        };
        venue.run(1_500, programs);
        let rate: u64 = rates(&mut venue, traders, programs).iter().sum();
        assert!((5_000..25_000).contains(&rate), "{rate}");
    }
}

#[test]
fn logging_on_again_gives_a_session_above_its_rate_limit_no_new_window() {
    let (mut venue, operator) = Venue::new(1_000);
    let mut trader = venue.client();
    let session = venue.links[trader.0].session(trader.1).logon().unwrap().session;
    venue.call(operator, &rate_limit(session, 100));
    for instance in 1..=4 {
        send(&mut venue, trader, 30_000, order);
        venue.run(50, |_| {});
        let link = venue.link(false);
        trader = (link, venue.links[link].add_session(Claim { session, ..Claim::new(instance) }, None));
        venue.links[link].log_on(trader.1, venue.now_ns).unwrap();
        venue.run(2, |_| {});
    }
    assert!(venue.node.counts.commands < 75_000, "{}", venue.node.counts.commands);
}

#[test]
fn an_older_client_gets_no_throttle_and_is_slowed_by_its_connection() {
    for is_shared in [false, true] {
        let (mut venue, _) = Venue::new(READS_PER_MS);
        let (light, link) = (venue.client(), venue.link(is_shared));
        let wire = venue.network.wire(link as u32 + 1);
        wire.borrow_mut().schema_version = Some(7);
        let heavy = venue.log_on(link, "");
        is_shared.then(|| venue.log_on(link, ""));
        let programs = |venue: &mut Venue| {
            flood(heavy)(venue);
            trade_lightly(venue, light);
        };
        venue.run(1_000, programs);
        let [rate] = rates(&mut venue, [heavy], programs);
        assert!((2_500..20_000).contains(&rate), "{rate}");
        assert_eq!((wire.borrow().throttles, venue.node.counts.repeats), (0, 0));
    }
}

#[test]
fn a_session_far_above_its_rate_limit_is_slowed_and_can_cancel_at_once() {
    let (mut venue, operator) = Venue::new(1_000);
    let limited = venue.client();
    let session = venue.links[limited.0].session(limited.1).logon().unwrap().session;
    venue.call(operator, &rate_limit(session, 100));
    assert_eq!(send(&mut venue, limited, 60_000, resting), 60_000);
    venue.run(100, flood(limited));
    venue.call(limited, &mass_cancel());
    venue.run(1_900, |venue| _ = send(venue, limited, FLOOD_PER_MS, resting));
    let live_orders = |venue: &Venue| venue.node.sequencer.replica().engine().live_orders();
    let before = live_orders(&venue);
    let [rate] = rates(&mut venue, [limited], |venue| _ = send(venue, limited, FLOOD_PER_MS, resting));
    assert!((1_000..1_200).contains(&rate), "{rate}");
    assert_eq!(live_orders(&venue) - before, 100);
}

#[test]
fn cancels_and_administration_are_free_but_a_flood_of_invalid_cancels_is_not() {
    let (mut venue, operator) = Venue::new(1_000);
    let (owner, heavy) = (venue.client(), venue.client());
    venue.run(100, |venue| _ = send(venue, owner, 100, resting));
    venue.reads_per_ms = READS_PER_MS;
    let invalid_cancels = |venue: &mut Venue| _ = send(venue, heavy, FLOOD_PER_MS, cancel);
    venue.run(1_000, invalid_cancels);
    assert!(rates(&mut venue, [heavy], invalid_cancels)[0] < 25_000);
    venue.run(100, |venue| {
        invalid_cancels(venue);
        assert_eq!(send(venue, owner, 100, |number| cancel(number - 10_000)), 100);
        for _ in 0..100 {
            venue.links[operator.0].push_body(operator.1, &rate_limit(1, 5)).unwrap().expect("capacity");
        }
        venue.poll(operator);
    });
    assert_eq!((venue.poll(owner), venue.poll(operator)), (20_000, 10_001));
    assert_eq!(venue.node.throttler.throttled_sessions, 1);
}

#[test]
fn credit_ends_a_wait_for_events_and_makes_a_session_ready() {
    for is_shared in [false, true] {
        let (mut venue, _) = Venue::new(READS_PER_MS);
        let link = venue.link(is_shared);
        let heavy @ (_, slot) = venue.log_on(link, "");
        venue.run(1_003, flood(heavy));
        venue.poll(heavy);
        while venue.links[link].take_ready().is_some() {}
        assert!(
            venue.links[link].session(slot).awaits_credit() && venue.links[link].session(slot).unconfirmed().is_none()
        );
        let (mut wait, mut ended) = (Wait::new(Goal::Events(slot), SECOND_NS, venue.now_ns), Vec::new());
        venue.run(12, |venue| {
            let link = &mut venue.links[link];
            Wait::new(Goal::Events(slot), 0, venue.now_ns).check(link, venue.now_ns).expect("a poll");
            ended.push(if is_shared { link.take_ready().is_some() } else { wait.check(link, venue.now_ns).unwrap() });
        });
        assert!(!ended[0] && ended.contains(&true), "{ended:?}");
        let mut next_wait = Wait::new(Goal::Events(slot), SECOND_NS, venue.now_ns);
        assert_eq!(next_wait.check(&mut venue.links[link], venue.now_ns), Ok(false));
    }
}

#[test]
fn a_program_that_does_not_poll_still_fills_its_window() {
    let (mut venue, _) = Venue::new(READS_PER_MS);
    let (link, slot) = venue.client();
    let mut sent = 0;
    venue.run(6_000, |venue| {
        let mut wait = Wait::new(Goal::Capacity(slot, Priority::Normal), SECOND_NS, venue.now_ns);
        if wait.check(&mut venue.links[link], venue.now_ns).unwrap() {
            sent += venue.links[link].send_rows(slot, &[order(0); FLOOD_PER_MS]);
        }
    });
    assert!(venue.network.wire(link as u32 + 1).borrow().throttles > 0);
    assert_eq!(sent, 65_536);
}

#[test]
fn a_cluster_is_limited_only_if_a_majority_of_its_readers_is_behind() {
    let limit =
        |limits: &[u32]| majority_limit(limits.iter().map(|limit| NonZeroU32::new(*limit))).map(NonZeroU32::get);
    assert_eq!([limit(&[5]), limit(&[0]), limit(&[5, 0]), limit(&[0, 5, 0])], [Some(5), None, None, None]);
    assert_eq!([limit(&[7, 0, 5]), limit(&[9, 5, 7]), limit(&[1, 9, 0, 2, 7])], [Some(7); 3]);
}
