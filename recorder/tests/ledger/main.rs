//! Tests the ledger on synthetic records. `tests/recorder/test_checkpoints.py` tests it on real sessions.

mod holdings;

use engine::fees::FillFees;
use engine::index::Secret;
use engine::order_state::Order;
use engine::rows::EventRow;
use messages::{accepted_codec, administered_codec, cancelled_codec, filled_codec, trade_busted_codec};
use recorder::checkpoint::{Position, SessionCheckpoint};
use recorder::gateway_state::GatewayState;
use recorder::holdings::Holdings;
use recorder::ledger::{Ledger, Record};
use sequencer::event_log::session_events::{IndirectResponse, session_events};
use sequencer::replica::Replica;

const SESSIONS: [u32; 3] = [1, 2, 3];
const BUY: u8 = 1;
const SELL: u8 = 2;

/// Collects the events that it gets, each with its command.
#[derive(Default)]
struct Collected(Vec<(EventRow, Vec<u8>)>);

impl GatewayState for Collected {
    fn is_from_gateway(_: &[u8]) -> bool {
        true
    }

    fn resume(_: u64, _: impl Iterator<Item = Order>, _: Secret) -> Self {
        Self::default()
    }

    fn apply(&mut self, event: &EventRow, command: &[u8]) {
        self.0.push((*event, command.to_vec()));
    }

    fn write(&self, _: &mut Vec<u8>) {}

    fn read(bytes: &[u8], _: Secret) -> Option<Self> {
        (bytes == [0]).then(Self::default)
    }
}

/// Returns a ledger whose sessions are named, and have a gateway state from their first event on.
fn named_ledger() -> Ledger<Collected> {
    let checkpoint = SessionCheckpoint { gateway: vec![0], ..SessionCheckpoint::default() }.encode();
    let sessions = SESSIONS.iter().flat_map(|id| [&[*id as u8, 1], &checkpoint[..]].concat());
    let header = [1, 0, 0]; // version 1, not partial, no trades
    Ledger::decode(&Vec::from_iter(header.into_iter().chain(sessions)), 0).unwrap()
}

fn event(kind: u16, seq: u64, session: u32, number: u64, order_id: u64) -> EventRow {
    EventRow { kind: kind as u8, seq, session, number, order_id, instrument: 9, ..EventRow::default() }
}

fn accepted(seq: u64, session: u32, order_id: u64, side: u8, account: u32) -> EventRow {
    let row = event(accepted_codec::SBE_TEMPLATE_ID, seq, session, seq, order_id);
    EventRow { side, account, price: 100, quantity: 5, leaves: 5, ..row }
}

/// Returns a trade of one lot in which `row` buys from the maker's order, or its bust.
fn trade(row: EventRow, trade_id: u64, (contra_session, contra_order_id): (u32, u64), leaves: i64) -> EventRow {
    let (orig_cl_ord_id, contra_leaves) = (trade_id, leaves);
    EventRow {
        side: BUY,
        price: 100,
        quantity: 1,
        leaves,
        orig_cl_ord_id,
        contra_session,
        contra_order_id,
        contra_leaves,
        ..row
    }
}

/// Applies a trade between sessions 1 and 2, a self-trade, and a cancel and a bust by other senders. Each command's
/// body is its seq. Returns the rows, and the commands that caused no event for their sender.
fn apply_history(ledger: &mut Ledger<Collected>) -> (Vec<EventRow>, [(u64, u32, u64); 2]) {
    let (filled, busted) = (filled_codec::SBE_TEMPLATE_ID, trade_busted_codec::SBE_TEMPLATE_ID);
    let rows = vec![
        accepted(1, 1, 11, SELL, 7),
        accepted(2, 2, 12, BUY, 8),
        trade(event(filled, 2, 2, 2, 12), 1, (1, 11), 4),
        accepted(3, 1, 13, BUY, 6),
        trade(event(filled, 3, 1, 3, 13), 2, (1, 11), 3),
        event(cancelled_codec::SBE_TEMPLATE_ID, 4, 2, 0, 12),
        trade(event(busted, 5, 2, 0, 12), 1, (1, 11), 0),
        event(administered_codec::SBE_TEMPLATE_ID, 6, 0, 0, 0),
    ];
    let eventless = [(4, 3, 4), (5, 1, 5)];
    // Each entry is a seq, a body length of 8 bytes, and the body.
    let commands = Vec::from_iter((1..=5_u64).flat_map(|seq| [seq, 8, seq]).flat_map(u64::to_le_bytes));
    ledger.apply(Record { rows: &rows, eventless: &eventless, commands: &commands, epoch: 1 }, None);
    (rows, eventless)
}

#[test]
fn a_gateway_state_gets_the_events_and_commands_that_its_gateway_would_replay() {
    let mut ledger = named_ledger();
    let (rows, eventless) = apply_history(&mut ledger);
    let indirect = eventless.map(|(seq, session, number)| IndirectResponse { seq, number, session, reserved: 0 });
    assert_eq!(ledger.gateway_states().count(), SESSIONS.len());
    for (session, collected) in ledger.gateway_states() {
        let mut events = Vec::new();
        session_events(&rows, &indirect, session, |event| events.push(event));
        let command = |seq: u64| {
            let is_own = events.iter().any(|event| event.seq == seq && event.number != 0);
            if is_own { seq.to_le_bytes().to_vec() } else { Vec::new() }
        };
        assert_eq!(collected.0, Vec::from_iter(events.iter().map(|event| (*event, command(event.seq)))));
        assert_eq!(ledger.last_event(session), events.len() as u64);
    }
}

#[test]
fn an_expired_session_keeps_only_its_open_positions() {
    let mut ledger = named_ledger();
    apply_history(&mut ledger);
    let position = |session, account, lots| (session, Position { account, instrument: 9, lots });
    assert_eq!(Vec::from_iter(ledger.positions()), [position(1, 6, 1), position(1, 7, -1), position(2, 8, 0)]);
    ledger.prune(&Replica::default());
    assert_eq!(Vec::from_iter(ledger.positions()), [position(1, 6, 1), position(1, 7, -1)]);
    assert!(ledger.take_due(true).is_empty());
}

#[test]
fn damaged_bytes_never_panic_and_a_truncated_checkpoint_is_refused() {
    let mut ledger = named_ledger();
    apply_history(&mut ledger);
    let (bytes, checkpoint) = (ledger.encode(true), ledger.checkpoint(1));
    assert_eq!(Ledger::<Collected>::decode(&bytes, 0).unwrap().encode(true), bytes);
    assert_eq!(SessionCheckpoint::decode(&checkpoint).unwrap().encode(), checkpoint);
    assert!((1..checkpoint.len()).all(|length| SessionCheckpoint::decode(&checkpoint[..length]).is_none()));
    for (offset, bit) in (0..bytes.len()).flat_map(|offset| (0..8).map(move |bit| (offset, bit))) {
        let mut damaged = bytes.clone();
        damaged[offset] ^= 1 << bit;
        Ledger::<Collected>::decode(&damaged, 0);
    }
}

#[test]
fn a_ledger_is_comparable_with_that_of_a_release_without_holdings() {
    let comparable = |gateway, last_event| {
        let checkpoint = SessionCheckpoint { gateway, last_event, ..SessionCheckpoint::default() }.encode();
        let ledger = Ledger::<Collected>::decode(&[&[1, 0, 0, 1, 1], &checkpoint[..]].concat(), 0);
        ledger.unwrap().comparable()
    };
    assert_eq!(comparable(Holdings::default().encode(), 1), comparable(Vec::new(), 1));
    assert_ne!(comparable(Vec::new(), 2), comparable(Vec::new(), 1));
}

#[test]
fn fee_terms_are_not_the_account_of_an_unknown_order() {
    let [unfunded, funded] = [FillFees::NONE, FillFees::new(2_500, -100, 1, 0, 2)].map(|fees| {
        let rows = [trade(event(filled_codec::SBE_TEMPLATE_ID, 1, 2, 1, 12), 1, (1, 11), 4).with_fees(fees)];
        let mut ledger = named_ledger();
        ledger.apply(Record { rows: &rows, eventless: &[], commands: &[], epoch: 1 }, None);
        ledger.encode(true)
    });
    assert_eq!(funded, unfunded);
}
