//! A client that applies its updates has the venue's book, however slowly it reads.

use crate::harness::{Client, MarketFixture};
use engine::command::{CancelOrder, Command, Side};
use fix::trading::execution::Version;
use proptest::prelude::*;
use std::collections::BTreeMap;

#[derive(Clone, Debug)]
enum Step {
    Order {
        is_buy: bool,
        quantity: i64,
        price: i64,
    },
    Cancel(u64),
    Publish,
    Wait(i64),
    /// The client reads this many bytes.
    Read(usize),
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        8 => (any::<bool>(), 1i64..30, 90i64..110)
            .prop_map(|(is_buy, quantity, price)| Step::Order { is_buy, quantity, price }),
        4 => (1u64..200).prop_map(Step::Cancel),
        4 => Just(Step::Publish),
        1 => prop::sample::select(vec![1_000, 100_000, 100_000_000]).prop_map(Step::Wait),
        3 => prop::sample::select(vec![0, 10, 200, 100_000]).prop_map(Step::Read),
    ]
}

/// Returns the venue's best levels, in the format of the client's book.
fn levels(fixture: &MarketFixture, depth: usize) -> BTreeMap<(u8, String), (String, String)> {
    let sides = [(Side::Buy, b'0'), (Side::Sell, b'1')];
    let levels = sides.into_iter().flat_map(|(side, kind)| {
        let levels = fixture.book().levels(1, side).take(if depth == 0 { usize::MAX } else { depth });
        levels.map(move |level| {
            let price = format!("{}.{:02}", level.price / 100, level.price % 100);
            let price = price.trim_end_matches('0').trim_end_matches('.').to_owned();
            ((kind, price), (level.quantity.to_string(), level.orders.to_string()))
        })
    });
    levels.collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn a_client_that_applies_its_updates_has_the_venues_book(
        steps in prop::collection::vec(step(), 1..300), depth in prop::sample::select(vec![0, 1, 3]), is_full: bool
    ) {
        let mut fixture = MarketFixture::new();
        let mut client = Client::new(Version::Fix44, &mut fixture);
        let update_type = if is_full { 0 } else { 1 };
        let request = format!("35=V 262=book 263=1 264={depth} 265={update_type} 267=3 269=0 269=1 269=2 146=1 55=OAK");
        client.send(&mut fixture, &request);
        client.cycle(&mut fixture, usize::MAX);
        for step in &steps {
            match *step {
                Step::Order { is_buy, quantity, price } => {
                    fixture.order(if is_buy { Side::Buy } else { Side::Sell }, quantity, price);
                }
                Step::Cancel(id) => fixture.execute(&Command::Cancel(CancelOrder { orig_cl_ord_id: id })),
                Step::Publish => fixture.publish(),
                Step::Wait(wait_ns) => fixture.wait(wait_ns),
                Step::Read(bytes) => drop(client.cycle(&mut fixture, bytes)),
            }
        }
        client.settle(&mut fixture);
        prop_assert_eq!(&client.book.levels, &levels(&fixture, depth));
        if !is_full {
            let traded = fixture.book().listing(1).expect("it is listed").statistics.trades;
            let trades: Vec<_> = (1..=traded).map(|id| id.to_string()).collect();
            prop_assert_eq!(&client.book.trades, &trades, "each trade once, in order");
            prop_assert_eq!(client.book.snapshots, 1);
        }
    }
}
