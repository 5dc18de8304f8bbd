//! A drop copy session receives each report of its source once, and in order.

use crate::firm::{Firm, GATEWAYS, Gateway, RESET, RESUME, Received, kinds, values};
use fix::client::drop_copy::{Source, SourceList};
use fix::client::{Query, SessionState};
use fix::trading::execution::Version;
use fix::wire::tags::Tag;
use recorder::gateway_state::GatewayState;

const SOURCE: u32 = 7;
/// The fields that may differ between a report and its copy.
const ENVELOPE: [Tag; 9] = [9, 10, 34, 43, 52, 97, 115, 122, 797];

/// A trader, and a drop copy that reads its events.
struct Pair {
    trader: Firm,
    copy: Firm,
    /// Number of the trader's last event that the recorder has deleted.
    deleted: u64,
}

impl Pair {
    fn new() -> Self {
        let mut copy = Firm::new(0);
        copy.profile.options.is_drop_copy = true;
        copy.replace_connection(Gateway::Restarted);
        Self { trader: Firm::logged_on(), copy, deleted: 0 }
    }

    fn request(&mut self, kind: &str, fields: &str) -> Vec<Received> {
        self.copy.send(kind, fields);
        self.read()
    }

    /// Serves the drop copy's queries, and returns its application messages.
    fn read(&mut self) -> Vec<Received> {
        let (node, route) = (&self.trader.node, vec![(115, b"DESK".to_vec())]);
        let source = Source { name: "DESK".into(), version: Version::Fix44, route, last_event: node.last_event() };
        let list = SourceList { sources: [(SOURCE, source)].into(), newest_session: SOURCE };
        self.copy.client.copier().expect("a drop copy").on_sources(list);
        let mut messages = Vec::new();
        loop {
            messages.extend(self.copy.read().into_iter().filter(|message| "8Bj".contains(&message[&35])));
            let copier = self.copy.client.copier().expect("a drop copy");
            match copier.take_query() {
                Some((_, Query::Events { first, .. })) if first <= self.deleted => {
                    copier.on_events_gone(SOURCE, first).expect("a checkpoint is requested");
                }
                Some((_, Query::Events { first, last })) => {
                    copier.on_recorded_events(SOURCE, node.recorded(first, last))
                }
                Some((_, Query::Checkpoint { event })) => {
                    let checkpoint = node.checkpoint((event - event % 100).max(self.deleted));
                    copier.on_checkpoint(SOURCE, event, SessionState::read(&checkpoint, 0).expect("a checkpoint"));
                }
                _ => return messages,
            }
        }
    }
}

fn bodies(mut reports: Vec<Received>) -> Vec<Received> {
    reports.iter_mut().for_each(|report| report.retain(|tag, _| !ENVELOPE.contains(tag)));
    reports
}

#[test]
fn each_report_is_copied_once_wherever_the_gateway_fails() {
    for (gateway, logged) in GATEWAYS.into_iter().flat_map(|gateway| (0..7).map(move |logged| (gateway, logged))) {
        for logon in [RESUME, RESET] {
            let mut pair = Pair::new();
            pair.trader.buy("before the first logon");
            assert_eq!(kinds(&pair.request("A", RESUME)), "");
            pair.trader.send_order("trades", 2);
            pair.trader.send_order("rests", 1);
            pair.trader.send_order("rests", 1);
            let originals = pair.trader.read();
            assert_eq!(values(&originals, 150), "0 F F 0 8");
            pair.trader.request("H", "11=rests|54=1|55=OAK");
            assert!(values(&pair.trader.request("A", RESET), 97).contains('Y'), "the trader gets its reports again");
            pair.copy.commands_left = logged;
            pair.read();
            pair.copy.replace_connection(gateway);
            pair.request("A", logon);
            assert_eq!(bodies(pair.request("2", "7=1|16=0")), bodies(originals), "{gateway:?} after {logged}");
        }
    }
}

#[test]
fn a_session_created_while_the_drop_copy_is_offline_is_copied_from_its_start() {
    let mut pair = Pair::new();
    let list = SourceList { sources: [].into(), newest_session: SOURCE - 1 };
    pair.copy.client.copier().expect("a drop copy").on_sources(list);
    pair.copy.send("A", RESUME);
    pair.copy.request("5", "");
    pair.trader.buy("first");
    pair.copy.reconnect(Gateway::FromCheckpoint);
    assert_eq!(values(&pair.request("A", RESUME), 11), "first");
}

#[test]
fn a_long_backlog_is_copied_and_its_orders_are_known_after_a_restart() {
    let mut pair = Pair::new();
    pair.request("A", RESUME);
    (0..4_250).for_each(|id| pair.trader.send_order(&format!("order {id}"), 1));
    assert_eq!(bodies(pair.trader.read()), bodies(pair.read()));
    pair.copy.reconnect(Gateway::Restarted);
    pair.trader.node.sell_as_operator();
    assert_eq!(values(&pair.request("A", RESUME), 11), "order 0");
}

#[test]
fn deleted_events_cause_one_notice_if_a_report_among_them_was_not_copied() {
    for (misses_report, expected) in [(true, "B 8"), (false, "8")] {
        let mut pair = Pair::new();
        pair.request("A", RESUME);
        pair.trader.buy("copied");
        pair.trader.request("H", "11=copied|54=1|55=OAK");
        pair.read();
        pair.copy.reconnect(Gateway::Restarted);
        if misses_report {
            pair.trader.buy("deleted");
        }
        pair.trader.request("1", "112=only a heartbeat");
        pair.deleted = pair.trader.node.last_event();
        pair.trader.node.sell_as_operator();
        let messages = pair.request("A", RESUME);
        assert_eq!([kinds(&messages), values(&messages, 11)], [expected, "copied"]);
        pair.copy.reconnect(Gateway::Restarted);
        assert_eq!(kinds(&pair.request("A", RESUME)), "");
    }
}
