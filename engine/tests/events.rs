//! The events of logic version 3: their hash, and the agreement of their encoded and row forms.

use engine::command::*;
use engine::event::*;
use engine::fees::{Amount, FillFees};
use engine::limits::EVENT_BODY_BYTES_MAX;
use engine::rows::EventRow;
use engine::{Recipient, encode, hash};
use messages::{ReadBuf, filled_codec, message_header_codec::MessageHeaderDecoder, trade_busted_codec};
use proptest::prelude::*;

const ATTRIBUTES: Attributes = Attributes { self_trade_group: 4, instructions: ExecInst(1), ..Attributes::NONE };

fn accepted(attributes: Attributes) -> Event {
    Event::AcceptedExtended(AcceptedExtended {
        order_id: 3,
        cl_ord_id: 11,
        price: Some(5_859_400).into(),
        quantity: 100,
        attributes,
        session: 9,
        instrument: 7,
        account: 5,
        side: Side::Buy,
        ord_type: OrdType::StopLimit,
        time_in_force: TimeInForce::GoodTillDate,
    })
}

fn fill() -> Event {
    let party = |order_id, session| Party { order_id, cl_ord_id: 11, leaves: 40, session, account: 0 };
    Event::Filled(Fill {
        taker: party(3, 9),
        maker: party(2, 8),
        price: 585,
        quantity: 60,
        instrument: 7,
        taker_side: Side::Buy,
        auction: true,
        kind: engine::command::TradeKind::Matched,
        price_offset: 0,
        trade_id: 12,
        fees: FillFees::NONE,
    })
}

/// Returns the sample events. `tests/engine/test_outcome.py` builds the same events in Python.
fn events() -> Vec<Event> {
    let (order_id, cl_ord_id, session, instrument) = (3, 11, 9, 7);
    let stop = Attributes {
        stop_price: Some(5_859_300).into(),
        display_quantity: Some(10).into(),
        minimum_quantity: Some(20).into(),
        expire_time_ns: Some(1_340_285_400_004_241_176).into(),
        self_trade_prevention: SelfTradePrevention::Decrement,
        ..ATTRIBUTES
    };
    let party = |order_id, session| BustedParty { order_id, cl_ord_id, session };
    vec![
        accepted(stop),
        accepted(Attributes::NONE),
        fill(),
        Event::Reduced(Reduced {
            order_id,
            cl_ord_id,
            quantity: 30,
            leaves: 10,
            session,
            instrument,
            reason: CancelReason::SelfTrade,
        }),
        Event::MassCancelled(MassCancelled { affected: 256, session, response: MassCancelResponse::Accepted }),
        Event::Triggered(Triggered { order_id, cl_ord_id, session, instrument }),
        Event::Refreshed(Refreshed { order_id, cl_ord_id, shown: 10, leaves: 90, session, instrument }),
        Event::PhaseChanged(PhaseChanged { instrument, phase: TradingPhase::ClosingAuction, session }),
        Event::Uncrossed(Uncrossed { instrument, price: 585, volume: 1_000, session }),
        Event::Administered(Administered { template: 61, id: 7, session }),
        Event::TradeBusted(TradeBusted {
            trade_id: 12,
            first: party(3, 9),
            second: party(2, 8),
            price: 585,
            quantity: 60,
            instrument,
            first_side: Side::Sell,
            fees: FillFees::NONE,
        }),
    ]
}

#[test]
fn the_hash_matches_the_python_implementation() {
    let mut outcome = hash::SEED;
    for event in events() {
        outcome = hash::extend(outcome, &event);
    }
    assert_eq!(outcome, EXPECTED_HASH);
}

#[test]
fn decoding_an_event_gives_the_same_row_as_converting_it() {
    for event in events() {
        let mut body = [0; EVENT_BODY_BYTES_MAX];
        let length = encode(&event, Recipient::Owner, &mut body);
        let mut own = EventRow::from_event(&event, 0, 0);
        own.session = 0;
        if matches!(event, Event::Filled(_) | Event::TradeBusted(_)) {
            (own.contra_order_id, own.contra_cl_ord_id, own.contra_leaves, own.contra_session) = (0, 0, 0, 0);
        }
        assert_eq!(EventRow::from_body(&body[..length]), Some(own));
    }
}

#[test]
fn each_party_of_a_bust_receives_its_own_side() {
    let busted = *events().last().expect("the list is not empty");
    assert_eq!((busted.session(), busted.maker_session()), (9, Some(8)));
    let received_by = |recipient| {
        let mut body = [0; EVENT_BODY_BYTES_MAX];
        let length = encode(&busted, recipient, &mut body);
        let row = EventRow::from_body(&body[..length]).expect("an event");
        (row.order_id, row.side, row.orig_cl_ord_id)
    };
    assert_eq!((received_by(Recipient::Owner), received_by(Recipient::Maker)), ((3, 2, 12), (2, 1, 12)));
}

#[test]
fn events_of_an_older_schema_get_defaults_for_newer_fields() {
    let body = |template: u16, block: &[u8]| {
        let header = [block.len() as u16, template, 5301, 1].map(u16::to_le_bytes).concat();
        EventRow::from_body(&[&header, block].concat()).expect("an event")
    };
    // Templates 42, 43 and 46 are `Filled`, `Reduced` and `MassCancelled`.
    assert_eq!(body(42, &[0; 46]).orig_cl_ord_id, 0);
    assert_eq!(body(43, &[0; 36]).reason, CancelReason::Requested as u8);
    assert_eq!(body(46, &[0; 4]).reason, MassCancelResponse::Completed as u8);
}

/// Returns the sample fill and bust with these terms. Both are of 60 lots at 585 ticks.
fn trades(fees: FillFees) -> impl Iterator<Item = Event> {
    events().into_iter().filter_map(move |event| match event {
        Event::Filled(fill) => Some(Event::Filled(Fill { fees, ..fill })),
        Event::TradeBusted(bust) => Some(Event::TradeBusted(TradeBusted { fees, ..bust })),
        _ => None,
    })
}

fn encoded(event: &Event, recipient: Recipient) -> Vec<u8> {
    let mut body = [0; EVENT_BODY_BYTES_MAX];
    let length = encode(event, recipient, &mut body);
    body[..length].to_vec()
}

/// Returns the mantissa and exponent of the fee that sbe-tool's decoder reads, unless it is absent.
fn stock_fee(body: &[u8]) -> Option<(i128, i8)> {
    let header = MessageHeaderDecoder::default().wrap(ReadBuf::new(body), 0);
    assert_eq!(usize::from(header.block_length()) + 8, body.len());
    let (low, high, exponent) = if header.template_id() == filled_codec::SBE_TEMPLATE_ID {
        let fill = filled_codec::FilledDecoder::default().header(header, 0);
        (fill.fee_low(), fill.fee_high(), fill.fee_exponent())
    } else {
        let bust = trade_busted_codec::TradeBustedDecoder::default().header(header, 0);
        (bust.fee_low(), bust.fee_high(), bust.fee_exponent())
    };
    (exponent != i8::MIN).then_some((i128::from(high) << 64 | i128::from(low), exponent))
}

#[test]
fn an_unfunded_trade_has_no_fee_fields() {
    let bodies = trades(FillFees::NONE).map(|event| encoded(&event, Recipient::Owner));
    assert!(bodies.map(|body| (body.len(), stock_fee(&body))).eq([(62, None), (53, None)]));
}

#[test]
fn an_amount_is_displayed_in_whole_assets() {
    let amounts = [(0, 8), (-5, 18), (1_200, 0), (1_200, 2), (-1_050, 3)];
    let texts = amounts.map(|(units, decimals)| Amount { units, decimals }.to_string());
    assert_eq!(texts, ["0", "-0.000000000000000005", "1200", "12", "-1.05"]);
}

proptest! {
    #[test]
    fn each_party_receives_its_exact_fee_and_not_the_other_rate(
        taker in 0..=100_000, maker in -100_000..=100_000,
        mantissa in 1..100_000_u32, exponent in 0..=22_u8, decimals in 0..=18_u8,
    ) {
        let value = 585 * 60 * i128::from(mantissa) * 10_i128.pow(exponent.into());
        for event in trades(FillFees::new(taker, maker, mantissa, exponent, decimals)) {
            for (party, rate) in [(Recipient::Owner, taker), (Recipient::Maker, maker)] {
                let (body, units) = (encoded(&event, party), value * i128::from(rate) / 1_000_000);
                prop_assert_eq!(stock_fee(&body), Some((units, -(decimals as i8))));
                let recorded = EventRow { session: 0, ..EventRow::from_event(&event, 0, 0).for_recipient(party) };
                prop_assert_eq!(EventRow::from_body(&body), Some(recorded));
                prop_assert_eq!(recorded.fee(), Some(Amount { units, decimals }));
                prop_assert_eq!(recorded.fees(), FillFees::new(rate, 0, mantissa, exponent, decimals));
            }
        }
    }

    #[test]
    fn no_terms_overflow(terms: u64, price: i64, quantity: i64, shift in 0..64) {
        let fee = FillFees(terms).fee(Recipient::Owner, price >> shift, quantity >> shift);
        prop_assert!(fee.is_none_or(|fee| fee.to_string().len() <= 41));
    }
}

const EXPECTED_HASH: u64 = 0x61bf_6bbe_40bb_2c8a;
