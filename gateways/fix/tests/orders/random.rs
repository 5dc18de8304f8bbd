//! Random orders of two clients, with operator commands and expiries. Each report must be consistent with those before
//! it.

use crate::harness::{OrderFixture, START_NS, field};
use engine::command::*;
use fix::trading::client_id::numeric_id;
use fix::trading::execution::Version::{Fix42, Fix44, Fix50};
use fix::trading::orders::State;
use fix::wire::time::write_time;
use gateways::decimal::{Decimal as Value, Size};
use std::collections::{BTreeMap, BTreeSet};

const SEEDS: u64 = 20;
const STEPS: usize = 400;

struct Random(u64);

impl Random {
    fn below(&mut self, end: u64) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 >> 11) % end
    }

    fn pick<'a>(&mut self, choices: &[&'a str]) -> &'a str {
        choices[self.below(choices.len() as u64) as usize]
    }

    /// Picks from a small set of ids, some of them numeric.
    fn id(&mut self) -> String {
        let number = self.below(12);
        if number.is_multiple_of(2) { format!("A-{number}") } else { number.to_string() }
    }

    fn price(&mut self) -> String {
        format!("{}.{}", 99 + self.below(3), self.pick(&["00", "25", "5", "75"]))
    }

    fn order(&mut self, now_ns: i64) -> String {
        let (id, symbol, quantity) = (self.id(), self.pick(&["OAK", "OAK", "OAK", "ELM"]), 10 * (1 + self.below(20)));
        let (side, price, stop) = (1 + self.below(2), self.price(), self.price());
        let terms = match self.below(12) {
            0 => "40=1 59=3".to_owned(),
            1 => format!("40=3 99={stop} 59=1"),
            2 => format!("40=4 99={stop} 44={price}"),
            3 => format!("40=2 44={price} 111=10 59=1"),
            4 => format!("40=2 44={price} 110=50 59=3"),
            5 => format!("40=2 44={price} 59=4"),
            6 => format!("40=2 44={price} 18=6"),
            7 => {
                let expires_ns = now_ns + self.below(40) as i64 * 1_000_000;
                format!("40=2 44={price} 59=6 126={}", String::from_utf8_lossy(&write_time(expires_ns)))
            }
            8 | 9 => format!("40=2 44={price} 59=1 1=7 2964={}", self.below(5)),
            _ => format!("40=2 44={price} 59={}", self.below(2)),
        };
        let poss_resend = if self.below(30) == 0 { " 97=Y" } else { "" };
        format!("35=D 11={id} 55={symbol} 54={side} 38={quantity} {terms}{poss_resend}")
    }

    fn message(&mut self, now_ns: i64) -> String {
        let (id, original) = (self.id(), self.id());
        match self.below(20) {
            0..=11 => self.order(now_ns),
            12 => format!("35=F 11={id} 41={original} 55=OAK 54={}", 1 + self.below(2)),
            13 => format!("35=F 11={id} 37={}", 1 + self.below(200)),
            14..=16 => {
                let (price, quantity) = (self.price(), 10 * (1 + self.below(25)));
                format!("35=G 11={id} 41={original} 55=OAK 40=2 38={quantity} 44={price}")
            }
            17 => format!("35=H 11={original} 55=OAK 54=1"),
            18 if self.below(6) == 0 => {
                format!("35=q 11={id} {}", self.pick(&["530=7", "530=1 55=ELM", "530=1 55=ASH"]))
            }
            _ => format!("35=AF 584={id} 585={}", self.pick(&["7", "1 55=OAK"])),
        }
    }

    fn run_operator_command(&mut self, fixture: &mut OrderFixture) {
        let session = 1 + self.below(2) as u32;
        let number = numeric_id(self.id().as_bytes());
        let phases = [TradingPhase::Closed, TradingPhase::PreOpen, TradingPhase::OpeningAuction];
        match self.below(9) {
            0..=2 => fixture.run_operator_command(Command::BustTrade(BustTrade { trade_id: 1 + self.below(60) })),
            3 | 4 => fixture.apply(session, Command::Reduce(ReduceOrder { orig_cl_ord_id: number, quantity: 5 })),
            5 | 6 => {
                let phase = phases[self.below(3) as usize];
                fixture.run_operator_command(Command::SetPhase(SetPhase { instrument: Some(1), phase }));
                (0..self.below(8)).for_each(|_| fixture.send(session, &[&self.order(START_NS)]));
                fixture.run_operator_command(Command::SetPhase(SetPhase {
                    instrument: None,
                    phase: TradingPhase::Continuous,
                }));
            }
            7 => {
                let switch = |engaged| SetKillSwitch { scope: RiskScope::Session, id: session, engaged: Some(engaged) };
                fixture.run_operator_command(Command::SetKillSwitch(switch(true)));
                fixture.send(session, &[&self.order(START_NS)]);
                fixture.run_operator_command(Command::SetKillSwitch(switch(false)));
            }
            _ => fixture.wait(self.below(20) as i64 * 1_000_000),
        }
    }
}

/// The state of one order according to its reports so far.
#[derive(Default)]
struct Ledger {
    status: String,
    /// The fields that a status report repeats.
    terms: Vec<String>,
    /// By `ExecID`: price and quantity.
    trades: BTreeMap<String, (i128, i128)>,
}

/// Returns a field in units of 10^-10, so that an average price keeps its digits.
fn number(report: &str, tag: u32) -> i128 {
    let value = Value::read(field(report, tag).as_bytes()).unwrap_or_else(|| panic!("field {tag} of {report}"));
    value.to_increments(Size { mantissa: 1, exponent: -10 }).expect("it fits").into()
}

/// Returns true if `OrdStatus` may change from `before` to `after`. A bust reverses the effect of a trade.
fn may_follow(before: &str, after: &str, is_bust: bool) -> bool {
    match before {
        "" => after == "0",
        "0" | "5" => after != "8",
        "1" => ["1", "2", "3", "4", "C"].contains(&after) || is_bust,
        "2" => after == "2" || is_bust && after == "4",
        _ => after == before,
    }
}

/// Returns the quantities and prices that change only with an event of the order.
fn terms(report: &str) -> Vec<String> {
    [6, 14, 38, 39, 40, 44, 54, 55, 99, 151].iter().map(|tag| field(report, *tag).to_owned()).collect()
}

impl Ledger {
    fn check(&mut self, report: &str) {
        let status = field(report, 39);
        let is_bust = !field(report, 19).is_empty();
        assert!(may_follow(&self.status, status, is_bust), "{status} after {}: {report}", self.status);
        (self.status, self.terms) = (status.to_owned(), terms(report));
        if is_bust {
            assert!(self.trades.remove(field(report, 19)).is_some(), "a bust must refer to a trade: {report}");
        } else if !field(report, 32).is_empty() {
            self.trades.insert(field(report, 17).to_owned(), (number(report, 31), number(report, 32)));
        }
        let traded: i128 = self.trades.values().map(|(_, quantity)| quantity).sum();
        let value: i128 = self.trades.values().map(|(price, quantity)| price * quantity).sum();
        assert_eq!(number(report, 14), traded, "CumQty is the sum of the trades: {report}");
        let deviation = (number(report, 6) * traded - value).abs();
        assert!(deviation <= 50 * traded, "AvgPx is that of the trades: {report}");
        let is_live = ["0", "1", "5"].contains(&status);
        assert!(!is_live || number(report, 38) == traded + number(report, 151), "{report}");
        assert!(is_live || number(report, 151) == 0, "{report}");
    }
}

fn check(fixture: &OrderFixture, seed: u64, seen: &mut BTreeSet<String>) {
    let mut exec_ids = BTreeSet::new();
    for (client, session) in fixture.clients.iter().zip(1..) {
        let mut ledgers = BTreeMap::<&str, Ledger>::new();
        for report in &client.reports {
            seen.insert(format!("{}{}", field(report, 35), field(report, 150)));
            if field(report, 35) != "8" {
                continue;
            }
            let exec_id = field(report, 17);
            assert!(exec_id == "0" || exec_ids.insert(exec_id), "seed {seed}: {exec_id} is not unique");
            let order_id = field(report, 37);
            if exec_id == "0" || field(report, 150) == "8" {
                let last_terms = ledgers.get(order_id).map(|ledger| &ledger.terms);
                assert!(
                    order_id == "NONE" || last_terms == Some(&terms(report)),
                    "seed {seed}: {report} after {last_terms:?}"
                );
            } else {
                ledgers.entry(order_id).or_default().check(report);
            }
        }
        assert_eq!(client.reports, fixture.replay_reports(session, seed), "seed {seed}");
        let mut tracked: Vec<_> =
            client.orders.live().map(|order| (order.order_id, order.traded + order.busted, order.leaves)).collect();
        tracked.sort_unstable();
        let mut live: Vec<_> = fixture
            .engine
            .live_orders_of(session)
            .map(|order| (order.order_id, order.filled, order.quantity - order.filled))
            .collect();
        live.sort_unstable();
        assert_eq!(tracked, live, "seed {seed}");
        assert!(
            client.orders.live().all(|order| order.state == State::Live
                && client.orders.accepted_by_cl_ord_id(order.cl_ord_id) == Some(order))
        );
    }
}

#[test]
fn every_report_is_consistent_with_earlier_ones_and_replays_identically() {
    let mut seen = BTreeSet::new();
    for seed in 1..=SEEDS {
        let versions = [[Fix44, Fix42], [Fix50, Fix42], [Fix44, Fix50]][seed as usize % 3];
        let (mut random, mut fixture) =
            (Random(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15)), OrderFixture::new(&versions));
        for _ in 0..STEPS {
            if random.below(12) == 0 {
                random.run_operator_command(&mut fixture);
                continue;
            }
            let messages: Vec<_> = (0..1 + random.below(3)).map(|_| random.message(fixture.engine.time_ns())).collect();
            let messages: Vec<_> = messages.iter().map(String::as_str).collect();
            fixture.send(1 + random.below(2) as u32, &messages);
        }
        check(&fixture, seed, &mut seen);
    }
    // Each is a MsgType (35), followed by the ExecType (150) if there is one.
    let all = ["80", "81", "82", "83", "84", "85", "88", "8C", "8D", "8F", "8H", "8I", "8L", "9", "r"];
    assert!(all.iter().all(|kind| seen.contains(*kind)), "only {seen:?}");
}
