//! No resent request is executed twice.

use crate::harness::{OrderFixture, START_NS};
use engine::command::{AmendInstrument, Command, Decimal, DelistInstrument, Instrument};
use fix::trading::execution::Version::Fix44;

const ORDER: &str = "35=D 11=X 55=OAK 54=1 38=10 40=2 44=50";

fn copy(request: &str) -> String {
    format!("{request} 97=Y")
}

#[test]
fn a_resent_mass_cancel_spares_later_orders() {
    let (mut fixture, cancel) = (OrderFixture::new(&[Fix44]), "35=q 11=M 530=7 97=Y 60=20270115-08:00:00");
    let reports = fixture.exchange(&[ORDER, cancel, ORDER, cancel], &[35, 39, 531]);
    assert_eq!(reports, ["8|0|", "8|4|", "r||7", "8|0|", "r||7"]);
    fixture.reset();
    assert_eq!(fixture.exchange(&[cancel, &cancel.replace("-08:", "-09:")], &[35]), ["r", "8", "r"]);
}

#[test]
fn a_resent_replace_that_keeps_its_id_does_not_undo_a_later_one() {
    let [first, second, back] =
        [51, 52, 50].map(|price| format!("35=G 11=X 41=X 55=OAK 54=1 38=10 40=2 44={price} 97=Y"));
    let reports = OrderFixture::new(&[Fix44]).exchange(&[ORDER, &first, &second, &first, &back], &[150, 44]);
    assert_eq!(reports, ["0|50", "5|51", "5|52", "I|52", "5|50"]);
}

#[test]
fn a_resent_replace_is_recognised_after_both_of_its_ids_were_reused() {
    let (mut fixture, replace) = (OrderFixture::new(&[Fix44]), "35=G 11=Y 41=X 55=OAK 54=1 38=20 40=2 44=51");
    fixture.send(1, &[ORDER, replace, "35=F 11=C 41=Y", &ORDER.replace("11=X", "11=Y 59=3"), ORDER]);
    assert_eq!(fixture.exchange(&[&copy(replace)], &[150, 37, 39]), ["I|1|4"]);
}

#[test]
fn a_resent_request_that_may_have_been_forgotten_is_rejected() {
    let mut fixture = OrderFixture::new(&[Fix44]);
    let order = |id: u32, hour: u32| format!("35=D 11={id} 55=OAK 54=1 38=1 40=2 44=1 59=3 60=20270115-0{hour}:00:00");
    (1..=8_193).for_each(|id| fixture.send(1, &[&order(id, 8)]));
    fixture.skip_to(START_NS + 3_600_000_000_000);
    let [forgotten, known, lost] = [order(1, 8), order(2, 8), order(9_000, 9)].map(|order| copy(&order));
    assert_eq!(fixture.exchange(&[&forgotten, &known, &lost], &[35, 150]), ["j|", "8|I", "8|0", "8|4"]);
}

#[test]
fn a_resent_request_gets_its_outcome_after_an_amendment_a_rename_or_a_delisting() {
    let requests =
        [ORDER, "35=G 11=Y 41=X 55=OAK 54=1 38=20 40=2 44=51", "35=F 11=C 41=Y 55=OAK", "35=q 11=M 530=1 55=OAK"];
    let oak = Instrument { id: 3, ..*OrderFixture::new(&[]).instruments.get(1).expect("OAK") };
    let amended = Instrument { tick_size: Decimal { mantissa: 7, exponent: 0 }, ..oak };
    for successor in [Some(amended), Some(Instrument { symbol: [b'Z'; 16], ..oak }), None] {
        let mut fixture = OrderFixture::new(&[Fix44, Fix44]);
        fixture.send(2, &["35=D 11=S 55=OAK 54=2 38=4 40=2 44=50"]);
        fixture.send(1, &requests);
        fixture.run_operator_command(match successor {
            Some(successor) => Command::AmendInstrument(AmendInstrument { instrument: 1, successor }),
            None => Command::DelistInstrument(DelistInstrument { instrument: 1 }),
        });
        fixture.instruments.retire(1);
        successor.into_iter().for_each(|successor| fixture.instruments.define(successor));
        for _ in 0..2 {
            let reports = requests.map(|request| fixture.exchange(&[&copy(request)], &[150, 55, 14, 6, 531]).concat());
            assert_eq!(reports, ["I|OAK|4|50|", "I|OAK|4|50|", "I|OAK|4|50|", "||||1"]);
            fixture.reset();
        }
    }
}
