//! A replace that races with busts of its order.

use crate::harness::{OrderFixture, field};
use engine::command::{BustTrade, Command};
use engine::logic::EXTENSIONS;
use fix::trading::execution::Version::Fix44;

#[test]
fn a_replace_has_its_quantity_however_many_busts_overtake_it() {
    for (logic_version, known) in [(EXTENSIONS, 0), (EXTENSIONS, 1), (EXTENSIONS, 2), (EXTENSIONS - 1, 1)] {
        let mut fixture = OrderFixture::with_logic_version(&[Fix44, Fix44], logic_version);
        fixture.send(1, &["35=D 11=A 55=OAK 54=1 38=100 40=2 44=5"]);
        for lots in [40, 20, 5] {
            fixture.send(2, &[&format!("35=D 11=S{lots} 55=OAK 54=2 38={lots} 40=2 44=5")]);
        }
        let bust = |trade_id| Command::BustTrade(BustTrade { trade_id });
        (1..=known).for_each(|trade_id| fixture.run_operator_command(bust(trade_id)));
        fixture.upgrade();
        let replace = fixture.encode(1, &["35=G 11=B 41=A 55=OAK 54=1 38=30 40=2 44=4"]);
        (known + 1..=2).for_each(|trade_id| fixture.run_operator_command(bust(trade_id)));
        fixture.execute(1, &replace[0]);
        let report = fixture.clients[0].reports.last().expect("a report");
        assert_eq!([150, 38, 14, 151].map(|tag| field(report, tag)), ["5", "30", "5", "25"]);
    }
}
