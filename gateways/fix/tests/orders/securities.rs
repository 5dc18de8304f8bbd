//! Security list and security status requests.

use crate::harness::{OrderFixture, field};
use engine::command::{Decimal, Instrument, TradingPhase};
use fix::trading::execution::Version::{Fix42, Fix44, Fix50};
use sequencer::limits::COMMAND_BODY_BYTES_MAX;

/// Returns the responses to one message, without the ids that depend on the position in the log.
fn respond(fixture: &mut OrderFixture, message: &str) -> Vec<String> {
    let before = fixture.clients[0].reports.len();
    fixture.send(1, &[message]);
    let without_response_id =
        |report: &String| report.split('|').filter(|field| !field.starts_with("322=")).collect::<Vec<_>>().join("|");
    fixture.clients[0].reports[before..].iter().map(without_response_id).collect()
}

/// A `SecurityList` has either all instruments or the one requested by symbol, each with its tick and lot size.
#[test]
fn a_security_list_has_the_requested_instruments() {
    for (version, oak, elm) in [
        (Fix44, "55=OAK|48=OAK|22=8|561=1|", "55=ELM|48=ELM|22=8|561=10|"),
        (Fix50, "55=OAK|48=OAK|22=8|969=0.01|561=1|", "55=ELM|48=ELM|22=8|969=0.25|561=10|"),
    ] {
        let mut fixture = OrderFixture::new(&[version]);
        let all = respond(&mut fixture, "35=x 320=ALL 559=4");
        assert_eq!(all, [format!("35=y|320=ALL|393=2|560=0|893=Y|146=2|{oak}{elm}")]);
        let one = respond(&mut fixture, "35=x 320=ONE 559=0 55=ELM 263=0");
        assert_eq!(one, [format!("35=y|320=ONE|393=1|560=0|893=Y|146=1|{elm}")]);
        assert_eq!(respond(&mut fixture, "35=x 320=NO 559=0 55=ASH"), ["35=y|320=NO|393=0|560=2|893=Y|"]);
        for unsupported in ["559=1 461=ESXXXX", "559=4 263=1"] {
            let responses = respond(&mut fixture, &format!("35=x 320=NO {unsupported}"));
            assert_eq!(responses, ["35=y|320=NO|393=0|560=1|893=Y|"]);
        }
    }
}

#[test]
fn a_long_list_comes_in_fragments_that_fit_a_command_and_have_distinct_ids() {
    let mut fixture = OrderFixture::new(&[Fix50]);
    for id in 3..=2_000 {
        let mut symbol = [b'X'; 16];
        symbol[..4].copy_from_slice(format!("{id:04}").as_bytes());
        let size = Decimal { mantissa: i64::MAX, exponent: -9 };
        fixture.instruments.define(Instrument { id, symbol, tick_size: size, lot_size: size });
    }
    fixture.send(1, &["35=x 320=ALL 559=4"]);
    let client = &fixture.clients[0];
    assert!(client.events.iter().all(|(_, command)| command.len() <= COMMAND_BODY_BYTES_MAX));
    let parts = &client.reports;
    assert!(parts.len() > 8 && parts.iter().all(|part| field(part, 393) == "2000"));
    let last: String = parts.iter().map(|part| field(part, 893)).collect();
    assert_eq!(last, "N".repeat(parts.len() - 1) + "Y");
    let symbols = |part: &String| part.split('|').filter(|field| field.starts_with("55=")).count();
    assert!(parts.iter().all(|part| field(part, 146) == symbols(part).to_string()));
    assert_eq!(parts.iter().map(symbols).sum::<usize>(), 2_000);
    assert!(parts.windows(2).all(|pair| field(&pair[0], 322) != field(&pair[1], 322)));
    assert_eq!(*parts, fixture.replay_reports(1, 1));
}

#[test]
fn a_security_status_has_the_trading_phase() {
    for (version, continuous, pre_open) in [
        (Fix42, "326=17|", "326=5|"),
        (Fix44, "326=17|625=3|", "326=21|625=1|"),
        (Fix50, "326=17|625=3|", "326=21|625=1|"),
    ] {
        let mut fixture = OrderFixture::new(&[version]);
        for (phase, status) in [(TradingPhase::Continuous, continuous), (TradingPhase::PreOpen, pre_open)] {
            fixture.instruments.set_phase(1, phase);
            assert_eq!(respond(&mut fixture, "35=e 324=S 263=0 55=OAK"), [format!("35=f|55=OAK|324=S|325=N|{status}")]);
        }
        assert_eq!(respond(&mut fixture, "35=e 324=S 263=0 55=ASH"), ["35=f|55=ASH|324=S|325=N|326=20|"]);
        let declined = respond(&mut fixture, "35=e 34=7 324=S 263=1 55=OAK");
        assert_eq!([35, 45, 372, 379, 380].map(|tag| field(&declined[0], tag)), ["j", "7", "e", "S", "0"]);
    }
}

#[test]
fn a_request_for_current_data_is_refused_after_a_failed_lookup() {
    let mut fixture = OrderFixture::new(&[Fix44]);
    fixture.instruments.is_unverified = true;
    for list in ["559=4", "559=0 55=OAK", "559=0 55=ASH"] {
        assert_eq!(respond(&mut fixture, &format!("35=x 320=L {list}")), ["35=y|320=L|393=0|560=4|893=Y|"]);
    }
    for status in ["35=e 324=S 263=0 55=OAK", "35=e 324=S 263=0 55=ASH", "35=g 335=S 263=0", "35=AF 584=S 585=1 55=ASH"]
    {
        let response = &respond(&mut fixture, status)[0];
        assert_eq!([35, 379].map(|tag| field(response, tag)), ["j", "S"], "{status}");
        assert!(field(response, 58).ends_with("try again"), "{response}");
    }
    // A subscription is corrected later, and the session knows its own orders.
    let requests = ["35=g 335=S 263=1", "35=g 335=S 263=2", "35=AF 584=S 585=1 55=OAK", "35=AF 584=S 585=7"];
    assert_eq!(fixture.exchange(&requests, &[35]), ["h", "h", "8", "8"]);
}

#[test]
fn a_security_id_selects_the_instrument_only_as_an_exchange_symbol() {
    let mut fixture = OrderFixture::new(&[Fix50]);
    let requests = [
        "35=D 11=A 48=ELM 22=8 54=1 38=10 40=2 44=50",
        "35=D 11=B 55=[N/A] 48=OAK 22=8 54=1 38=10 40=2 44=50",
        "35=D 11=C 48=OAK 22=4 54=1 38=10 40=2 44=50",
        "35=F 11=D 41=A 48=OAK 22=8 54=1",
        "35=q 11=E 530=1 48=ELM 22=8",
    ];
    let expected = ["8|0|ELM|ELM", "8|0|OAK|OAK", "8|8|[N/A]|OAK", "9|0||", "8|4|ELM|ELM", "r|||"];
    assert_eq!(fixture.exchange(&requests, &[35, 39, 55, 48]), expected);
}

#[test]
fn the_trading_session_has_the_status_of_the_most_active_instrument() {
    use TradingPhase::*;
    let mut fixture = OrderFixture::new(&[Fix44]);
    for (oak, elm, status) in [
        (Halt, Continuous, 2),
        (Halt, Closed, 1),
        (PreOpen, Halt, 4),
        (PreOpen, ClosingAuction, 5),
        (Closed, Closed, 3),
    ] {
        fixture.instruments.set_phase(1, oak);
        fixture.instruments.set_phase(2, elm);
        assert_eq!(respond(&mut fixture, "35=g 335=S 263=0"), [format!("35=h|325=N|335=S|336=1|340={status}|")]);
    }
    let requests = ["35=g 335=S 263=1", "35=g 335=S 263=2", "35=g 335=S 263=2", "35=g 335=S 263=0 339=1"];
    assert_eq!(fixture.exchange(&requests, &[35, 379]), ["h|", "h|", "j|S", "j|S"]);
}
