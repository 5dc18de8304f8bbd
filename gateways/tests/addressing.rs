//! A gateway translates extended cancels and replaces for an engine at logic version 6. If its view of the orders is up
//! to date, the outcome must equal that of the newest engine.

use engine::command::*;
use engine::event::{Event, RejectReason};
use engine::logic::ORDER_ADDRESSING;
use engine::order_state::{Order, State};
use engine::rows::EventRow;
use engine::{Engine, LOGIC_VERSION, Recipient};
use gateways::addressing::for_logic_version;
use messages::{accepted_codec, accepted_extended_codec};
use proptest::prelude::*;
use proptest::{option, sample::select};

const SESSION: u32 = 7;
const OLDER_LOGIC_VERSION: u32 = ORDER_ADDRESSING - 1;

/// An engine, and the orders that its events describe.
struct TrackedEngine {
    engine: Engine,
    orders: Vec<Order>,
}

impl TrackedEngine {
    fn new(logic_version: u32) -> Self {
        let mut tracked = Self { engine: Engine::new(), orders: Vec::new() };
        assert!(tracked.engine.set_logic_version(logic_version));
        let size = Decimal { mantissa: 1, exponent: 0 };
        tracked.apply(&Command::DefineInstrument(Instrument {
            id: 1,
            symbol: [b'A'; 16],
            tick_size: size,
            lot_size: size,
        }));
        tracked
    }

    fn apply(&mut self, command: &Command) -> Vec<Event> {
        let mut events = Vec::new();
        self.engine.apply(SESSION, command, &mut events);
        for row in events.iter().map(|event| EventRow::from_event(event, 0, 0)) {
            match u16::from(row.kind) {
                accepted_codec::SBE_TEMPLATE_ID => self.orders.push(Order::accepted(&row, ())),
                accepted_extended_codec::SBE_TEMPLATE_ID => self.orders.push(Order::accepted_extended(&row, ())),
                _ => {
                    let maker = row.is_two_sided().then(|| row.for_recipient(Recipient::Maker));
                    for party in [Some(row), maker].iter().flatten().filter(|party| party.order_id > 0) {
                        self.orders[party.order_id as usize - 1].apply(party);
                    }
                }
            }
        }
        events
    }

    fn target_of(&self, command: &Command) -> Option<&Order> {
        let (Command::CancelExtended(order_ref) | Command::ReplaceExtended(ExtendedReplace { order: order_ref, .. })) =
            command
        else {
            return None;
        };
        self.orders.iter().find(|order| match order_ref.order_id {
            0 => order.cl_ord_id == order_ref.orig_cl_ord_id && order.state == State::Live,
            order_id => order.order_id == order_id,
        })
    }
}

fn new_order() -> impl Strategy<Value = Command> {
    let ord_type = select(&[OrdType::Limit, OrdType::Limit, OrdType::Stop, OrdType::StopLimit][..]);
    (1..6u64, 98..102i64, 1..9i64, any::<bool>(), 0..2u32, ord_type).prop_map(
        |(cl_ord_id, price, quantity, is_buy, account, ord_type)| {
            let (side, time_in_force) = (if is_buy { Side::Buy } else { Side::Sell }, TimeInForce::GoodTillCancel);
            let stop_price = (ord_type != OrdType::Limit).then_some(price).into();
            let price = (ord_type != OrdType::Stop).then_some(price);
            let order = NewOrder { cl_ord_id, price, quantity, instrument: 1, account, side, ord_type, time_in_force };
            ExtendedOrder { order, attributes: Attributes { stop_price, ..Attributes::NONE } }.into()
        },
    )
}

fn reference() -> impl Strategy<Value = OrderRef> {
    let ids = prop_oneof![(1..12u64, Just(0)), (Just(0), 1..6u64), (1..12u64, 1..6u64)];
    let side = select(&[OptionalSide::Both, OptionalSide::Both, OptionalSide::Buy, OptionalSide::Sell][..]);
    (ids, option::weighted(0.2, 1..3u32), side).prop_map(|((order_id, orig_cl_ord_id), instrument, side)| OrderRef {
        order_id,
        orig_cl_ord_id,
        instrument,
        side,
    })
}

fn replace() -> impl Strategy<Value = Command> {
    let ord_type = option::weighted(0.2, select(&[OrdType::Limit, OrdType::Stop, OrdType::StopLimit][..]));
    let values = ((98..102i64).prop_map(Some), option::weighted(0.2, 98..102i64), (1..9i64).prop_map(Some));
    (reference(), 0..6u64, values, option::weighted(0.2, 0..2i64), ord_type).prop_map(
        |(order, cl_ord_id, (price, stop_price, quantity), account, ord_type)| {
            let expected = ExpectedTerms { account: account.into(), ord_type, ..ExpectedTerms::ANY };
            let [price, stop_price, quantity] = [price, stop_price, quantity].map(Optional::from);
            Command::ReplaceExtended(ExtendedReplace { order, cl_ord_id, price, stop_price, quantity, expected })
        },
    )
}

/// Returns the events, or only the reason of a reject, because the reject of a short command names another template.
fn outcome(events: Vec<Event>) -> Result<Vec<Event>, RejectReason> {
    if let [Event::Rejected(rejected)] = events[..] { Err(rejected.reason) } else { Ok(events) }
}

#[test]
fn a_replace_that_omits_a_value_is_rejected_at_an_older_logic_version() {
    let mut older = TrackedEngine::new(OLDER_LOGIC_VERSION);
    let (side, ord_type, time_in_force) = (Side::Buy, OrdType::Limit, TimeInForce::GoodTillCancel);
    let order = NewOrder {
        cl_ord_id: 1,
        price: Some(99),
        quantity: 5,
        instrument: 1,
        account: 0,
        side,
        ord_type,
        time_in_force,
    };
    older.apply(&Command::New(order));
    let (unchanged, value) = (ExtendedReplace::of(OrderRef::by_order_id(1)), Some(3).into());
    for (replace, reason) in [
        (ExtendedReplace { quantity: value, ..unchanged }, RejectReason::InvalidPrice),
        (ExtendedReplace { price: value, ..unchanged }, RejectReason::InvalidQuantity),
    ] {
        assert_eq!(
            for_logic_version(Command::ReplaceExtended(replace), OLDER_LOGIC_VERSION, older.orders.first()),
            Err(reason)
        );
    }
}

proptest! {
    #[test]
    fn short_commands_have_the_outcome_of_the_extended_ones(
        commands in prop::collection::vec(
            prop_oneof![3 => new_order(), 1 => reference().prop_map(Command::CancelExtended), 4 => replace()], 1..60,
        ),
    ) {
        let (mut newest, mut older) = (TrackedEngine::new(LOGIC_VERSION), TrackedEngine::new(OLDER_LOGIC_VERSION));
        for command in commands {
            prop_assert_eq!(for_logic_version::<()>(command, LOGIC_VERSION, None), Ok(command));
            let short = for_logic_version(command, OLDER_LOGIC_VERSION, older.target_of(&command));
            prop_assert_eq!(short.and_then(|short| outcome(older.apply(&short))), outcome(newest.apply(&command)));
        }
    }
}
