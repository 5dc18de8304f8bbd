//! The instrument table, filled with the rows of a real engine as a recorder sends them.

use engine::Engine;
use engine::command::{AmendInstrument, Command, Decimal, Instrument};
use gateways::instruments::Instruments;
use recorder::instrument_rows::RowWithMinimums;

fn instrument(id: u32, name: &str) -> Instrument {
    let (mut symbol, size) = ([0; 16], Decimal { mantissa: 1, exponent: 0 });
    symbol[..name.len()].copy_from_slice(name.as_bytes());
    Instrument { id, symbol, tick_size: size, lot_size: size }
}

fn id_of(table: &Instruments, symbol: &str) -> Option<u32> {
    table.find(symbol.as_bytes()).map(|terms| terms.id)
}

/// Returns a recorder's rows after each command: OAK is defined as 1, amended to 2, and renamed to ELM as 3.
fn responses() -> [Vec<RowWithMinimums>; 3] {
    let amend =
        |id, name| Command::AmendInstrument(AmendInstrument { instrument: id, successor: instrument(id + 1, name) });
    let mut engine = Engine::new();
    [Command::DefineInstrument(instrument(1, "OAK")), amend(1, "OAK"), amend(2, "ELM")].map(|command| {
        engine.apply(1, &command, &mut Vec::new());
        RowWithMinimums::all(&engine)
    })
}

#[test]
fn a_symbol_follows_amendments_whatever_the_order_of_the_rows() {
    let [defined, mut amended, _] = responses();
    amended.reverse();
    let mut table = Instruments::default();
    table.update(&defined);
    assert_eq!(id_of(&table, "OAK"), Some(1));
    table.update(&amended);
    assert_eq!((id_of(&table, "OAK"), table.current(1), table.has_duplicates()), (Some(2), 2, false));
    assert_eq!(Vec::from_iter(table.find_all(b"OAK").map(|terms| terms.id)), [2, 1]);
}

#[test]
fn a_lagging_recorder_undoes_no_amendment() {
    let mut table = Instruments::default();
    responses().iter().rev().for_each(|rows| table.update(rows));
    assert_eq!([id_of(&table, "OAK"), id_of(&table, "ELM")], [None, Some(3)]);
    assert_eq!(Vec::from_iter(table.all().map(|terms| terms.id)), [3]);
    assert_eq!((table.get(1), table.lineages().first_id(3)), (Some(&instrument(1, "OAK")), 1));
}

#[test]
fn a_duplicate_symbol_resolves_to_the_lowest_id_that_is_listed() {
    let mut table = Instruments::default();
    [9, 7, 8].into_iter().for_each(|id| table.define(instrument(id, "OAK")));
    for (retired, resolved) in [(8, Some(7)), (7, Some(9)), (9, None)] {
        table.retire(retired);
        assert_eq!(id_of(&table, "OAK"), resolved);
    }
}

#[test]
fn a_renamed_instrument_is_found_under_both_symbols_until_another_takes_one() {
    let mut table = Instruments::default();
    table.define(instrument(7, "OAK"));
    table.retire(7);
    table.link(7, 8);
    table.define(instrument(8, "ELM"));
    let named = |table: &Instruments, symbol: &str| table.ids_named(symbol.as_bytes());
    assert_eq!(["OAK", "ELM", "EL"].map(|symbol| named(&table, symbol)), [vec![7], vec![7, 8], vec![]]);
    table.define(instrument(3, "OAK"));
    table.retire(8);
    assert_eq!(["OAK", "ELM"].map(|symbol| named(&table, symbol)), [vec![3], vec![7, 8]]);
}

#[test]
fn only_the_exact_symbol_is_found() {
    let mut table = Instruments::default();
    table.define(instrument(1, "OAK"));
    assert_eq!(["OAK", "OAK\0", "OA", "OAK_AND_A_LONG_TAIL"].map(|it| id_of(&table, it)), [Some(1), None, None, None]);
}
