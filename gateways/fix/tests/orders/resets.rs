//! Clients reuse their ids after a sequence reset. An order from before the reset is not mistaken for a new one.
//!
//! A *copy* here is a request that the client sends again with `PossResend` (97).

use crate::harness::{OrderFixture, START_NS};
use fix::trading::execution::Version::Fix44;

/// `TransactTime` values before and after the test venue's clock, which starts at 08:00.
const BEFORE: &str = "60=20270115-07:00:00";
const AFTER: &str = "60=20270115-09:00:00";
const ORDER: &str = "35=D 11=X 55=OAK 54=1 38=10 40=2 44=50";
const REPLACE: &str = "35=G 11=Y 41=X 55=OAK 54=1 38=20 40=2 44=51";
/// Tags of ExecType, OrdStatus and OrderID.
const STATE: &[u32] = &[150, 39, 37];

fn reset_after(messages: &[&str]) -> OrderFixture {
    let mut fixture = OrderFixture::new(&[Fix44, Fix44]);
    fixture.send(1, messages);
    fixture.reset();
    fixture
}

#[test]
fn an_order_that_ended_before_the_reset_is_known_by_its_order_id_only() {
    let mut fixture = reset_after(&[ORDER, "35=F 11=C 41=X"]);
    let requests = ["35=H 11=X", "35=H 11=C", "35=F 11=D 41=X", "35=H 11=X 37=1"];
    assert_eq!(fixture.exchange(&requests, STATE), ["I|8|NONE", "I|8|NONE", "|8|NONE", "I|4|1"]);
    assert_eq!(fixture.clients[0].reports, fixture.replay_reports(1, 1));
}

#[test]
fn a_new_order_with_poss_resend_and_an_id_from_before_the_reset_is_entered_once() {
    let ended = [&format!("{ORDER} 59=3")[..]];
    let rejected = [&ORDER.replace("38=10", "38=0")[..]];
    let renamed = [ORDER, REPLACE, "35=F 11=C 41=Y"];
    for yesterday in [&ended[..], &rejected, &renamed] {
        let today = format!("{ORDER} 97=Y {AFTER}");
        let reports = reset_after(yesterday).exchange(&["35=H 11=X", &today, &today], &[150, 39]);
        assert_eq!(reports, ["I|8", "0|0", "I|0"], "{yesterday:?}");
    }
}

#[test]
fn a_copy_of_an_order_from_before_the_reset_does_not_trade_again() {
    let order = format!("{ORDER} 59=3 {BEFORE}");
    let mut fixture = reset_after(&[&order]);
    assert_eq!(fixture.exchange(&[&format!("{order} 97=Y")], STATE), ["I|4|1"]);
    let other = format!("{} 97=Y", order.replace("44=50", "44=51"));
    assert_eq!(fixture.exchange(&[&other], STATE), ["0|0|2", "4|4|2"]);
}

#[test]
fn a_copy_from_a_client_whose_clock_is_ahead_does_not_trade_again() {
    for terms in ["40=2 44=50", "40=1 59=3", "40=1 44=50 59=3", "40=3 99=70 59=1", "40=4 99=70 44=71 1=7"] {
        let order = format!("35=D 11=X 55=OAK 54=1 38=10 {terms} 60=20270115-08:01:59");
        let mut fixture = reset_after(&[&order, "35=q 11=M 530=7"]);
        assert_eq!(fixture.exchange(&[&format!("{order} 97=Y")], &[150]), ["I"], "{terms}");
    }
}

#[test]
fn a_copy_is_compared_with_its_original_and_not_with_the_replaced_order() {
    for replace in [REPLACE, &REPLACE.replace("11=Y", "11=X")] {
        let mut fixture = reset_after(&[ORDER, replace, "35=q 11=M 530=7"]);
        assert_eq!(fixture.exchange(&[&format!("{ORDER} 97=Y {BEFORE}")], STATE), ["I|4|1"], "{replace}");
    }
    let mut fixture = reset_after(&[ORDER, REPLACE, "35=G 11=Z 41=Y 55=OAK 54=1 38=30 40=2 44=52"]);
    assert_eq!(fixture.exchange(&[&format!("{REPLACE} 97=Y {BEFORE}")], &[150, 11, 38]), ["I|Z|30"]);
}

#[test]
fn a_lost_order_that_is_resent_after_another_reset_is_not_taken_for_an_older_one() {
    let order = format!("{ORDER} 59=3 1=7");
    let later = format!("{order} 60=20270115-08:02:01");
    let soon = |old, new| format!("{} 60=20270115-08:00:01", order.replace(old, new));
    for lost in [later, soon("38=10", "38=500"), soon("1=7", "1=8")] {
        let mut fixture = reset_after(&[&order]);
        fixture.skip_to(START_NS + 3_600_000_000_000);
        fixture.reset();
        assert_eq!(fixture.exchange(&[&format!("{lost} 97=Y")], STATE), ["0|0|2", "4|4|2"], "{lost}");
    }
}

#[test]
fn an_order_that_outlives_the_reset_keeps_its_id_and_is_not_entered_again() {
    let mut fixture = reset_after(&[ORDER]);
    let copy = format!("{ORDER} 97=Y {AFTER}");
    let other = copy.replace("38=10", "38=20");
    assert_eq!(fixture.exchange(&[&copy, &other, "35=H 11=X"], &[150, 39, 103]), ["I|0|", "8|0|6", "I|0|"]);
    fixture.send(2, &["35=D 11=S 55=OAK 54=2 38=10 40=2 44=50"]);
    assert_eq!(fixture.exchange(&["35=H 11=X", &copy, &other], STATE), ["I|2|1", "I|2|1", "0|0|3"]);
}

#[test]
fn a_live_order_keeps_its_former_ids_over_resets() {
    let mut fixture = reset_after(&[ORDER, REPLACE, "35=G 11=Z 41=Y 55=OAK 54=1 38=0 40=2 44=51"]);
    fixture.reset();
    let requests = ["35=H 11=X", "35=F 11=C 41=X", "35=F 11=D 41=Z", &format!("{ORDER} 97=Y {AFTER}")];
    assert_eq!(fixture.exchange(&requests, STATE), ["I|0|1", "|0|1", "|0|1", "I|0|1"]);
    assert_eq!(fixture.exchange(&[ORDER, "35=H 11=X"], STATE), ["0|0|2", "I|0|2"], "the id is free");
    assert_eq!(fixture.clients[0].reports, fixture.replay_reports(1, 1));
}

#[test]
fn a_resent_cancel_is_a_duplicate_only_if_its_transact_time_predates_the_reset() {
    let mut fixture = reset_after(&[ORDER, "35=F 11=C 41=X"]);
    let [copy, new] = [BEFORE, AFTER].map(|time| format!("35=F 11=C 41=X 97=Y {time}"));
    assert_eq!(fixture.exchange(&[ORDER, &copy, &new], STATE), ["0|0|2", "I|4|1", "4|4|2"]);
}

#[test]
fn an_id_resolves_to_a_rejected_order_and_not_to_an_older_one() {
    let mut fixture = reset_after(&[&format!("{ORDER} 59=3")]);
    let bad = ORDER.replace("38=10", "38=0");
    let reports = fixture.exchange(&[&bad, &format!("{bad} 97=Y {AFTER}")], &[150, 39, 38]);
    assert_eq!(reports, ["8|8|0", "I|8|0"]);
}
