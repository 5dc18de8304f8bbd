//! Account names. F25155 and F35683 have the same hash.

use crate::harness::OrderFixture;
use engine::logic::EXTENSIONS;
use fix::trading::execution::Version::Fix44;

const FIRST: &str = "35=D 11=A 1=F25155 55=OAK 54=1 38=1 40=2 44=5";
const SECOND: &str = "35=D 11=B 1=F35683 55=OAK 54=1 38=1 40=2 44=5";
const REPLACE: &str = "35=G 11=C 41=B 55=OAK 54=1 38=2 40=2 44=5";

#[test]
fn a_request_reaches_only_the_orders_of_its_name_even_before_their_acks() {
    for (request, expected) in [
        (format!("{REPLACE} 1=F35683"), &["8|F35683|5|"][..]),
        (format!("{REPLACE} 1=F25155"), &["9|||a replace cannot change Account (1)"]),
        (format!("{REPLACE} 1=F35683 111=1"), &["9|||a replace cannot change MaxFloor (111) or DisplayQty (1138)"]),
        ("35=F 11=C 41=B 54=1 1=F35683".into(), &["8|F35683|4|"]),
        ("35=F 11=C 41=B 54=1 1=F25155".into(), &["9|||Account (1) does not match the order"]),
        ("35=q 11=C 530=7 1=F35683".into(), &["8|F35683|4|", "r|||"]),
        ("35=q 11=C 530=7 1=F25155".into(), &["8|F25155|4|", "r|||"]),
        ("35=AF 584=S 585=7 1=F35683".into(), &["8|F35683|I|"]),
    ] {
        for acknowledged in [0, 2] {
            let (mut fixture, messages) = (OrderFixture::new(&[Fix44]), [FIRST, SECOND, &request]);
            fixture.send(1, &messages[..acknowledged]);
            let reports = fixture.exchange(&messages[acknowledged..], &[35, 1, 150, 58]);
            assert_eq!(reports[2 - acknowledged..], *expected, "{request}");
        }
    }
}

#[test]
fn orders_that_shared_a_number_before_the_upgrade_stay_with_their_names() {
    let mut fixture = OrderFixture::with_logic_version(&[Fix44], EXTENSIONS - 1);
    fixture.send(1, &[FIRST, SECOND]);
    fixture.upgrade();
    for (request, expected) in [
        ("35=AF 584=S 585=7 1=F25155", &["F25155|I||"][..]),
        ("35=q 11=X 530=7 1=F25155", &["||0|"]),
        (&FIRST.replace("11=A", "11=D"), &["F25155|0||"]),
        (&format!("{REPLACE} 1=F25155"), &["|||"]),
        (&format!("{REPLACE} 1=F35683"), &["F35683|5||"]),
        ("35=F 11=E 41=C 54=1 1=F35683", &["F35683|4||"]),
        ("35=q 11=Y 530=7 1=F35683 526=c", &["||7|c"]),
    ] {
        assert_eq!(fixture.exchange(&[request], &[1, 150, 531, 526]), expected, "{request}");
    }
}
