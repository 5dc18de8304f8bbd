//! Market data requests and their responses.

use crate::harness::{Client, MarketFixture, SECOND_NS};
use engine::command::{BustTrade, Command, SetPhase, Side, TradingPhase};
use fix::trading::execution::Version;

const BOOK: &str = "264=0 265=1 267=2 269=0 269=1 146=1 55=OAK";

#[test]
fn a_subscriber_gets_a_snapshot_and_then_incremental_refreshes() {
    for version in [Version::Fix42, Version::Fix44, Version::Fix50] {
        let mut fixture = MarketFixture::new();
        fixture.order(Side::Buy, 10, 5_025);
        fixture.publish();
        let mut client = Client::new(version, &mut fixture);
        client.send(&mut fixture, &format!("35=V 262=book 263=1 {BOOK}"));
        let received = client.settle(&mut fixture);
        assert_eq!(received, ["35=W|55=OAK|262=book|268=1|269=0|270=50.25|271=10|346=1"]);
        fixture.order(Side::Sell, 4, 5_025);
        fixture.order(Side::Sell, 3, 5_050);
        let received = client.settle(&mut fixture);
        let bid = "279=1|269=0|55=OAK|270=50.25|271=6|346=1";
        assert_eq!(received, [format!("35=X|262=book|268=2|{bid}|279=0|269=1|55=OAK|270=50.5|271=3|346=1")]);
        client.send(&mut fixture, "35=V 262=book 263=2 264=0 267=1 269=0 146=1 55=OAK");
        fixture.order(Side::Sell, 3, 5_060);
        assert!(client.settle(&mut fixture).is_empty());
    }
}

#[test]
fn an_unsupported_request_is_rejected_with_the_standard_reason() {
    let mut fixture = MarketFixture::new();
    let mut client = Client::new(Version::Fix44, &mut fixture);
    client.send(&mut fixture, &format!("35=V 262=twice 263=1 {BOOK}"));
    client.settle(&mut fixture);
    for (request, reason) in [
        (format!("262=twice 263=1 {BOOK}"), "1"),
        ("262=a 263=1 264=-1 265=1 267=1 269=0 146=1 55=OAK".into(), "5"),
        ("262=a 263=1 264=0 267=1 269=0 146=1 55=OAK".into(), "6"),
        ("262=a 263=1 264=0 265=1 266=N 267=1 269=0 146=1 55=OAK".into(), "7"),
        ("262=a 263=1 264=0 265=1 267=1 269=5 146=1 55=OAK".into(), "8"),
        ("262=a 263=0 264=0 267=1 269=0 146=2 55=OAK 55=ELM".into(), "0"),
    ] {
        client.send(&mut fixture, &format!("35=V {request}"));
        let mut received = client.settle(&mut fixture);
        received.extend(client.settle(&mut fixture));
        assert_eq!(received.len(), 1, "{received:?}");
        assert!(
            received[0].starts_with("35=Y|") && received[0].ends_with(&format!("|281={reason}")),
            "{request}: {}",
            received[0]
        );
    }
}

#[test]
fn an_instrument_that_was_just_defined_is_found() {
    let mut fixture = MarketFixture::new();
    let mut client = Client::new(Version::Fix44, &mut fixture);
    client.send(&mut fixture, "35=V 262=new 263=0 264=0 267=1 269=0 146=1 55=ELM");
    assert!(client.cycle(&mut fixture, usize::MAX).is_empty());
    fixture.define(2, b"ELM");
    assert_eq!(client.settle(&mut fixture), ["35=W|55=ELM|262=new|268=0"]);
}

#[test]
fn a_logon_with_old_sequence_numbers_gets_a_logout_that_names_the_setting() {
    let mut fixture = MarketFixture::new();
    let mut client = Client::connected(Version::Fix44, &fixture);
    client.send(&mut fixture, "35=A 98=0 108=30");
    assert!(client.subscriber.is_logged_on(), "a logon with MsgSeqNum 1 counts as a reset");
    let mut stale_client = Client::connected(Version::Fix44, &fixture);
    stale_client.number = 7;
    stale_client.send(&mut fixture, "35=A 98=0 108=30");
    let received = stale_client.cycle(&mut fixture, usize::MAX);
    assert!(String::from_utf8_lossy(&received[0]).contains("ResetOnLogon=Y"));
    assert!(stale_client.subscriber.close_reason().is_some());
}

#[test]
fn books_are_cleared_when_the_feed_is_lost_and_resent_when_it_returns() {
    let mut fixture = MarketFixture::new();
    fixture.order(Side::Buy, 10, 5_025);
    let mut client = Client::new(Version::Fix44, &mut fixture);
    client.send(&mut fixture, &format!("35=V 262=book 263=1 {BOOK}"));
    client.send(&mut fixture, "35=e 324=state 263=1 55=OAK");
    client.settle(&mut fixture);
    fixture.wait(3 * SECOND_NS);
    let received: Vec<_> =
        client.cycle(&mut fixture, usize::MAX).iter().map(|message| crate::harness::text(message)).collect();
    assert_eq!(received, ["35=W|55=OAK|262=book|268=0", "35=f|55=OAK|324=state|325=Y|326=20"]);
    let received = client.settle(&mut fixture);
    assert_eq!(received[0], "35=W|55=OAK|262=book|268=1|269=0|270=50.25|271=10|346=1");
    assert_eq!(received[1], "35=f|55=OAK|324=state|325=Y|326=17|625=3");
}

#[test]
fn a_resend_request_gets_a_gap_fill_and_a_snapshot() {
    let mut fixture = MarketFixture::new();
    let mut client = Client::new(Version::Fix44, &mut fixture);
    client.send(&mut fixture, &format!("35=V 262=book 263=1 {BOOK}"));
    client.settle(&mut fixture);
    client.send(&mut fixture, "35=2 7=1 16=0");
    let received = client.settle(&mut fixture);
    assert!(received[0].starts_with("35=4|43=Y|") && received[0].ends_with("36=3|123=Y"), "{}", received[0]);
    assert_eq!(received[1], "35=W|55=OAK|262=book|268=0");
}

#[test]
fn book_updates_are_conflated_for_a_slow_consumer() {
    let mut fixture = MarketFixture::new();
    let mut client = Client::new(Version::Fix44, &mut fixture);
    client.send(&mut fixture, &format!("35=V 262=book 263=1 {BOOK}"));
    client.settle(&mut fixture);
    for cycle in 0..10_000 {
        fixture.order(Side::Buy, 1, 5_000 + cycle % 5);
        fixture.publish();
        fixture.wait(1_000_000);
        client.cycle(&mut fixture, 0);
    }
    let unread = client.subscriber.output().len();
    assert!((200_000..300_000).contains(&unread), "{unread} bytes are unread");
    client.settle(&mut fixture);
    assert_eq!(client.book.levels.values().map(|(size, _)| size.as_str()).collect::<Vec<_>>(), ["2000"; 5]);
}

#[test]
fn a_slow_consumer_that_would_lose_trades_is_logged_out() {
    let mut fixture = MarketFixture::new();
    let mut client = Client::new(Version::Fix44, &mut fixture);
    client.send(&mut fixture, "35=V 262=trades 263=1 264=0 265=1 267=1 269=2 146=1 55=OAK");
    client.settle(&mut fixture);
    for _ in 0..11 {
        fixture.trade(100_000);
        for _ in 0..10 {
            client.cycle(&mut fixture, 0);
        }
        assert_eq!(client.poll(&mut fixture, &mut Vec::new()), None, "the gateway is idle until the client reads");
    }
    let received = client.settle(&mut fixture);
    assert!(received.last().is_some_and(|message| message.contains("trades would be lost")), "{:?}", received.last());
}

#[test]
fn a_trade_that_is_busted_is_deleted() {
    let mut fixture = MarketFixture::new();
    let mut client = Client::new(Version::Fix42, &mut fixture);
    client.send(&mut fixture, "35=V 262=trades 263=1 264=0 265=1 267=1 269=2 146=1 55=OAK");
    client.settle(&mut fixture);
    fixture.order(Side::Buy, 2, 5_000);
    fixture.order(Side::Sell, 2, 5_000);
    assert_eq!(client.settle(&mut fixture), ["35=X|262=trades|268=1|279=0|269=2|278=1|55=OAK|270=50|271=2"]);
    fixture.execute(&Command::BustTrade(BustTrade { trade_id: 1 }));
    assert_eq!(client.settle(&mut fixture), ["35=X|262=trades|268=1|279=2|269=2|278=1|55=OAK"]);
}

#[test]
fn an_auction_is_published_with_its_phase_price_and_imbalance() {
    for (version, phase) in
        [(Version::Fix42, "326=5"), (Version::Fix44, "326=22|625=2"), (Version::Fix50, "326=22|625=2")]
    {
        let mut fixture = MarketFixture::new();
        let mut client = Client::new(version, &mut fixture);
        let kinds = if version == Version::Fix50 { "267=3 269=B 269=A 269=Q" } else { "267=1 269=4" };
        client.send(&mut fixture, &format!("35=V 262=day 263=1 264=0 265=1 {kinds} 146=1 55=OAK"));
        client.send(&mut fixture, "35=e 324=state 263=1 55=OAK");
        client.settle(&mut fixture);
        let set_phase = |phase| Command::SetPhase(SetPhase { instrument: Some(1), phase });
        fixture.execute(&set_phase(TradingPhase::OpeningAuction));
        fixture.order(Side::Buy, 5, 5_010);
        fixture.order(Side::Sell, 2, 5_000);
        let received = client.settle(&mut fixture).join("\n");
        assert!(received.contains(&format!("35=f|55=OAK|324=state|325=Y|{phase}")), "{received}");
        if version == Version::Fix50 {
            assert!(received.contains("279=0|269=Q|55=OAK|270=50.1|271=2"), "{received}");
            assert!(received.contains("279=0|269=A|55=OAK|271=3|277=P"), "{received}");
        }
        fixture.execute(&set_phase(TradingPhase::Continuous));
        let received = client.settle(&mut fixture).join("\n");
        if version == Version::Fix50 {
            assert!(
                received.contains("279=1|269=B|55=OAK|271=2") && received.contains("279=2|269=Q|55=OAK"),
                "{received}"
            );
        } else {
            assert!(received.contains("279=0|269=4|55=OAK|270=50.1"), "{received}");
        }
    }
}

#[test]
fn a_deep_book_is_updated_less_often() {
    for (levels, pause_ns) in [(10, 100_000), (1_000, 10_000_000)] {
        let mut fixture = MarketFixture::new();
        (0..levels).for_each(|level| fixture.order(Side::Buy, 1, 5_000 + level));
        fixture.publish();
        let mut client = Client::new(Version::Fix44, &mut fixture);
        client.send(&mut fixture, &format!("35=V 262=book 263=1 {BOOK}"));
        assert_eq!(client.cycle(&mut fixture, usize::MAX).len(), 1);
        let sent_ns = fixture.now_ns;
        fixture.order(Side::Buy, 1, 5_000);
        fixture.publish();
        assert_eq!(client.poll(&mut fixture, &mut Vec::new()), Some(sent_ns + pause_ns));
        assert!(client.subscriber.output().is_empty());
        fixture.now_ns = sent_ns + pause_ns;
        assert_eq!(client.cycle(&mut fixture, usize::MAX).len(), 1);
    }
}

#[test]
fn responses_carry_the_reversed_routing_fields() {
    let mut fixture = MarketFixture::new();
    let mut client = Client::new(Version::Fix44, &mut fixture);
    for (request, count) in [
        (format!("35=V 115=FIRM 262=book 263=1 {BOOK}"), 2),
        (format!("35=V 115=FIRM 262=book 263=1 {BOOK}"), 1),
        ("35=e 115=FIRM 324=state 263=0 55=OAK".into(), 1),
        ("35=x 115=FIRM 320=all 559=4".into(), 1),
        ("35=D 115=FIRM 11=1 55=OAK 54=1 38=1 40=1 60=20270115-08:00:00".into(), 1),
    ] {
        client.send(&mut fixture, &request);
        let mut received = client.settle(&mut fixture);
        if count == 2 {
            fixture.order(Side::Buy, 1, 5_000);
            received.extend(client.settle(&mut fixture));
        }
        assert_eq!(received.iter().filter(|message| message.contains("|128=FIRM|")).count(), count, "{received:?}");
    }
}

#[test]
fn a_symbol_that_an_old_journal_defines_twice_resolves_to_the_lowest_instrument_id() {
    let mut fixture = MarketFixture::new();
    assert!(fixture.engine.set_logic_version(6));
    fixture.define(0, b"OAK");
    fixture.order(Side::Buy, 10, 5_025); // in instrument 1
    let mut client = Client::new(Version::Fix44, &mut fixture);
    client.send(&mut fixture, &format!("35=V 262=book 263=1 {BOOK}"));
    assert_eq!(client.settle(&mut fixture), ["35=W|55=OAK|262=book|268=0"]);
    client.send(&mut fixture, "35=x 320=all 559=4");
    assert_eq!(client.settle(&mut fixture)[0].matches("55=OAK").count(), 1);
}
