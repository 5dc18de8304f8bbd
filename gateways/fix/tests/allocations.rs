//! Orders and their reports allocate nothing once the gateway is warm.

#[path = "../../../engine/tests/common/allocator.rs"]
mod allocator;

use allocator::count_allocations;
use engine::command::{Command, Decimal, Instrument};
use engine::rows::EventRow;
use engine::{Engine, Recipient};
use fix::trading::entry::CommandEncoder;
use fix::trading::execution::Version::Fix44;
use fix::trading::orders::Orders;
use fix::trading::report::ReportGenerator;
use fix::wire::message::Parser;
use gateways::instruments::Instruments;

#[test]
fn nothing_is_allocated_for_a_message_once_warm() {
    let size = Decimal { mantissa: 1, exponent: -2 };
    let terms = Instrument { id: 1, symbol: *b"OAK\0\0\0\0\0\0\0\0\0\0\0\0\0", tick_size: size, lot_size: size };
    let (mut engine, mut instruments, mut events) = (Engine::new(), Instruments::default(), Vec::new());
    engine.apply(9, &Command::DefineInstrument(terms), &mut events);
    instruments.define(terms);
    let (mut encoder, mut reporter, mut orders) =
        (CommandEncoder::new(Fix44), ReportGenerator::new(Fix44), Orders::new(1));
    let (mut parser, mut command, mut allocations) = (Parser::default(), Vec::new(), 0);
    let round = [
        "35=D 11=BID-1 55=OAK 54=1 38=5 40=2 44=50.25 111=2 59=1",
        "35=D 11=BID-1 55=OAK 54=1 38=5 40=2 44=50.25",
        "35=D 11=17 55=OAK 54=2 38=3 40=2 44=50 59=3",
        "35=G 11=BID-2 41=BID-1 55=OAK 54=1 38=4 40=2 44=50.5",
        "35=H 11=BID-2 55=OAK 54=1",
        "35=F 11=OFF 41=BID-2 55=OAK 54=1",
        "35=F 11=OFF 41=BID-2 55=OAK 54=1",
        "35=D 11=BID-3 55=OAK 54=1 38=5 40=2 44=50.255",
    ]
    .map(|message| format!("{}\x01", message.replace(' ', "\x01")));
    for round_index in 0..200 {
        for message in &round {
            let message = parser.read(message.as_bytes()).expect("fields");
            command.clear();
            let encode =
                || encoder.encode(&message, 5, &orders, &instruments, &mut |bytes| command.extend_from_slice(bytes));
            allocations += count_allocations(encode).1;
            events.clear();
            engine.execute(1, &command, &mut events);
            for (event, index) in events.iter().zip(0..) {
                let maker = event.maker_session().map(|_| Recipient::Maker);
                for recipient in [Recipient::Owner].into_iter().chain(maker) {
                    let row = EventRow::from_event(event, 1, index).for_recipient(recipient);
                    let report =
                        || reporter.report(&row, &command, &mut orders, &instruments).map(|report| report.kind.len());
                    let (report, report_allocations) = count_allocations(report);
                    assert_eq!(report, Ok(1), "a one-character MsgType");
                    allocations += report_allocations;
                }
            }
        }
        allocations = if round_index < 100 { 0 } else { allocations };
    }
    // Orders that have traded are retained while a bust is possible, so their table still doubles occasionally.
    assert!(allocations < 8, "800 messages allocated {allocations} times");
}
