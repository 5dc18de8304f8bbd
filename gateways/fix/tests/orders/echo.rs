//! Order fields that are echoed in reports, and account names.

use crate::harness::OrderFixture;
use fix::session::dictionary::Dictionary;
use fix::trading::echo::write_defined;
use fix::trading::execution::Version::{Fix42, Fix44, Fix50};
use fix::wire::write::Body;

const TERMS: &str = "55=OAK 38=10 40=2 44=50";

#[test]
fn a_replace_updates_the_echoed_fields_unless_it_is_rejected() {
    let mut fixture = OrderFixture::new(&[Fix44]);
    for (request, expected) in [
        ("35=D 11=A 54=5 1=FUND 526=a 528=A 453=1 448=X 447=D 452=3", "8|5|FUND|a|A|X|D"),
        ("35=G 11=B 41=A 54=6 526=b 453=1 448=Y 452=3", "8|6|FUND|b|A|Y|"),
        ("35=G 11=C 41=B 54=2 1=OTHER 526=c 528=P", "9|||c|||"),
        ("35=D 11=B 54=1 526=duplicate", "8|6|FUND|b|A|Y|"),
        ("35=G 11=D 41=B 54=2 453=0", "8|2|FUND|b|A||"),
        ("35=F 11=E 41=D 54=2 526=e", "8|2|FUND|e|A||"),
        ("35=D 11=F 54=5 1=007 526=f 59=7", "8|5|007|f|||"),
        ("35=H 11=F 54=5", "8|5|007|f|||"),
        ("35=D 11=G 54=5 1=FUND 526=g 59=5", "8|5|FUND|g|||"),
    ] {
        let reports = fixture.exchange(&[&format!("{request} {TERMS}")], &[35, 54, 1, 526, 528, 448, 447]);
        assert_eq!(reports, [expected], "{request}");
    }
    assert_eq!(fixture.clients[0].reports, fixture.replay_reports(1, 1));
}

#[test]
fn parties_are_echoed_in_standard_field_order_and_only_if_the_version_defines_their_values() {
    let mut fixture = OrderFixture::new(&[Fix50]);
    let parties = "453=3 448=Z 452=122 448=X 802=1 523=S 803=2 452=3 447=D 448=Y 452=83";
    fixture.send(1, &[&format!("35=D 11=A 54=1 {TERMS} {parties} 528=A")]);
    for (version, own, end) in [
        (
            Fix50,
            "field 452 PartyRole INT 122",
            "|453=3|448=Z|452=122|448=X|447=D|452=3|802=1|523=S|803=2|448=Y|452=83|528=A|",
        ),
        (Fix50, "", "|151=10|453=2|448=X|447=D|452=3|802=1|523=S|803=2|448=Y|452=83|528=A|"),
        (Fix44, "", "|151=10|453=1|448=X|447=D|452=3|802=1|523=S|803=2|528=A|"),
        (Fix42, "", "|151=10|"),
    ] {
        fixture.clients[0].version = version;
        let (fields, mut copy) = (fixture.replay_reports(1, 1)[0].replace('|', "\x01"), Vec::new());
        write_defined(
            fields.as_bytes(),
            version,
            &Dictionary::read(own).expect("a dictionary"),
            &mut Body::new(&mut copy),
        );
        let report = String::from_utf8_lossy(&copy).replace('\x01', "|");
        assert!(report.ends_with(end), "{report}");
    }
}

#[test]
fn a_request_with_an_oversized_echo_is_executed() {
    let mut fixture = OrderFixture::new(&[Fix44]);
    let (parties, long_id) = (format!("453=400{}", " 448=X".repeat(400)), "x".repeat(20_000));
    for (request, expected) in [
        (format!("35=D 11=A 54=5 1=FUND 526=a {parties}"), "0|5|FUND|a|"),
        ("35=G 11=B 41=A 54=5 453=1 448=Y".to_owned(), "5|5|FUND|a|Y"),
        (format!("35=G 11=C 41=B 54=5 526=c {parties}"), "5|5|FUND|c|"),
        (format!("35=D 11=D 54=5 1=FUND 526={long_id}"), "0|5|FUND||"),
    ] {
        assert_eq!(fixture.exchange(&[&format!("{request} {TERMS}")], &[150, 54, 1, 526, 448]), [expected]);
    }
}
