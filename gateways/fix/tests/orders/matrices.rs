//! FIX's order state change matrices, from appendix D of the 4.2 and 4.4 specifications, which 5.0 adopted. The engine
//! decides at once, so no state is ever pending. Two tests deviate from the specification's example, and are marked.
//! Most test names begin with the matrices that they cover: `b_1_a` is B.1.a.

use crate::harness::{OrderFixture, field};
use engine::command::{BustTrade, Command, ReduceOrder, RiskScope, SetKillSwitch, SetPhase, TradingPhase};
use fix::trading::client_id::numeric_id;
use fix::trading::execution::Version::{self, Fix42, Fix44, Fix50};

const CLIENT: u32 = 1;
const OTHER: u32 = 2;

/// Runs one matrix under several FIX versions. Each has its own venue, with a buying client and a selling counterparty.
struct Matrix(Vec<OrderFixture>);

fn matrix(versions: &[Version]) -> Matrix {
    Matrix(versions.iter().map(|version| OrderFixture::new(&[*version, *version])).collect())
}

const SINCE_4_4: &[Version] = &[Fix44, Fix50];

impl Matrix {
    /// Sends a request and checks its reports. Requests use the matrices' notation: `New Order(X) 10000`, `Cancel
    /// Request(Y,X)`, `Replace Request(Y,X) 8000` or `Status Request(X)`.
    fn row(&mut self, request: &str, reports: &[&str]) -> &mut Self {
        self.rows(&[request], reports)
    }

    /// Pipelines several requests and checks their reports.
    fn rows(&mut self, requests: &[&str], reports: &[&str]) -> &mut Self {
        let messages: Vec<_> = requests.iter().map(|request| message(request)).collect();
        let messages: Vec<_> = messages.iter().map(String::as_str).collect();
        self.expect(reports, |fixture| fixture.send(CLIENT, &messages))
    }

    /// The counterparty sells `quantity` to the client.
    fn trade(&mut self, quantity: i64, reports: &[&str]) -> &mut Self {
        let order = format!("35=D 11=S 55=OAK 54=2 38={quantity} 40=1 59=3 60=20270115-08:00:00");
        self.expect(reports, |fixture| fixture.send(OTHER, &[&order]))
    }

    fn run_operator_command(&mut self, command: Command, reports: &[&str]) -> &mut Self {
        self.expect(reports, |fixture| fixture.run_operator_command(command))
    }

    fn expect(&mut self, reports: &[&str], act: impl Fn(&mut OrderFixture)) -> &mut Self {
        for fixture in &mut self.0 {
            let before = fixture.clients[0].reports.len();
            act(fixture);
            let client = &fixture.clients[0];
            let actual: Vec<_> = client.reports[before..].iter().map(|report| summary(report)).collect();
            assert_eq!(actual, reports, "{:?}", client.version);
        }
        self
    }

    /// Returns fields of the client's last report, which must be the same in each version.
    fn last<const COUNT: usize>(&self, tags: [u32; COUNT]) -> [&str; COUNT] {
        let last = self.0.iter().map(|fixture| fixture.clients[0].reports.last().expect("a report"));
        let mut actual = last.map(|report| tags.map(|tag| field(report, tag)));
        let first = actual.next().expect("a version");
        assert!(actual.all(|other| other == first));
        first
    }
}

fn message(request: &str) -> String {
    let (kind, rest) = request.split_once('(').expect("ids");
    let (ids, more) = rest.split_once(')').expect("ids");
    let (id, original) = ids.split_once(',').unwrap_or((ids, ""));
    let ids = if original.is_empty() { format!("11={id}") } else { format!("11={id} 41={original}") };
    let quantity = more.split_whitespace().next().unwrap_or("10000");
    let more = more.trim_start().trim_start_matches(quantity).trim_start();
    let order = format!("55=OAK 54=1 60=20270115-08:00:00 {more}");
    let order = order.trim_end();
    match kind {
        "New Order" => format!("35=D {ids} 38={quantity} 40=2 44=50 {order}"),
        "Replace Request" => format!("35=G {ids} 38={quantity} 40=2 44=50 {order}"),
        "Cancel Request" => format!("35=F {ids} 38={quantity} {order}"),
        "Status Request" => format!("35=H {ids} 55=OAK 54=1"),
        _ => panic!("{request}"),
    }
}

/// A report as the matrices write it: ids, `ExecType`, `OrdStatus`, in 4.2 `ExecTransType`, then `OrderQty`, `CumQty`,
/// `LeavesQty` and `LastQty`.
fn summary(report: &str) -> String {
    let ids =
        [field(report, 11), field(report, 41)].into_iter().filter(|id| !id.is_empty()).collect::<Vec<_>>().join(",");
    let status = status(field(report, 39));
    if field(report, 35) == "9" {
        return format!("Cancel Reject({ids}) {status}, CxlRejReason={}", field(report, 102));
    }
    let transaction = match field(report, 20) {
        "" => "",
        "0" => " New",
        "1" => " Cancel",
        "3" => " Status",
        other => panic!("{other}"),
    };
    let kind = match field(report, 150) {
        "1" => "PartialFill",
        "2" => "Fill",
        "5" => "Replace",
        "D" => "Restated",
        "F" => "Trade",
        "H" => "TradeCancel",
        "I" => "OrderStatus",
        other => self::status(other),
    };
    let last = if field(report, 32).is_empty() { "0" } else { field(report, 32) };
    let quantities = [38, 14, 151].map(|tag| field(report, tag)).join(" ");
    format!("Execution({ids}) {kind} {status}{transaction} {quantities} {last}")
}

fn status(value: &str) -> &'static str {
    match value {
        "0" => "New",
        "1" => "PartiallyFilled",
        "2" => "Filled",
        "3" => "DoneForDay",
        "4" => "Canceled",
        "5" => "Replaced",
        "8" => "Rejected",
        "C" => "Expired",
        other => panic!("{other}"),
    }
}

const NEW: &str = "Execution(X) New New 10000 0 10000 0";
const NEW_42: &str = "Execution(X) New New New 10000 0 10000 0";

#[test]
fn a_1_a_a_filled_order() {
    matrix(SINCE_4_4)
        .row("New Order(X) 10000", &[NEW])
        .trade(2_000, &["Execution(X) Trade PartiallyFilled 10000 2000 8000 2000"])
        .trade(1_000, &["Execution(X) Trade PartiallyFilled 10000 3000 7000 1000"])
        .trade(7_000, &["Execution(X) Trade Filled 10000 10000 0 7000"]);
}

#[test]
fn a_1_b_a_part_filled_day_order_is_done_for_the_day() {
    let closed = Command::SetPhase(SetPhase { instrument: None, phase: TradingPhase::Closed });
    matrix(SINCE_4_4)
        .row("New Order(X) 10000 59=0", &[NEW])
        .trade(3_000, &["Execution(X) Trade PartiallyFilled 10000 3000 7000 3000"])
        .run_operator_command(closed, &["Execution(X) DoneForDay DoneForDay 10000 3000 0 0"]);
}

#[test]
fn b_1_a_a_cancel_request_for_a_zero_filled_order() {
    matrix(SINCE_4_4)
        .row("New Order(X) 10000", &[NEW])
        .row("Cancel Request(Y,X)", &["Execution(Y,X) Canceled Canceled 10000 0 0 0"]);
}

#[test]
fn b_1_b_a_cancel_request_for_a_part_filled_order() {
    matrix(SINCE_4_4)
        .row("New Order(X) 10000", &[NEW])
        .trade(6_000, &["Execution(X) Trade PartiallyFilled 10000 6000 4000 6000"])
        .row("Cancel Request(Y,X)", &["Execution(Y,X) Canceled Canceled 10000 6000 0 0"]);
}

#[test]
fn b_1_c_a_cancel_request_for_an_order_that_fills_first() {
    matrix(SINCE_4_4)
        .row("New Order(X) 10000", &[NEW])
        .trade(10_000, &["Execution(X) Trade Filled 10000 10000 0 10000"])
        .row("Cancel Request(Y,X)", &["Cancel Reject(Y,X) Filled, CxlRejReason=0"]);
}

#[test]
fn b_1_d_a_cancel_request_for_an_order_that_has_not_yet_been_acknowledged() {
    matrix(SINCE_4_4)
        .rows(&["New Order(X) 10000", "Cancel Request(Y,X)"], &[NEW, "Execution(Y,X) Canceled Canceled 10000 0 0 0"]);
}

#[test]
fn b_1_f_a_cancel_request_for_an_unknown_order() {
    let mut matrix = matrix(SINCE_4_4);
    matrix.row("Cancel Request(Y,X)", &["Cancel Reject(Y,X) Rejected, CxlRejReason=1"]);
    assert_eq!(matrix.last([37]), ["NONE"]);
    matrix.row("New Order(X) 10000", &[NEW]); // the id is not used up
}

#[test]
fn c_1_a_a_zero_filled_order_gets_a_higher_quantity() {
    matrix(SINCE_4_4)
        .row("New Order(X) 10000", &[NEW])
        .row("Replace Request(Y,X) 11000", &["Execution(Y,X) Replace New 11000 0 11000 0"])
        .trade(1_000, &["Execution(Y) Trade PartiallyFilled 11000 1000 10000 1000"])
        .trade(2_000, &["Execution(Y) Trade PartiallyFilled 11000 3000 8000 2000"]);
}

#[test]
fn c_1_b_a_part_filled_order_gets_a_higher_quantity() {
    matrix(SINCE_4_4)
        .row("New Order(X) 10000", &[NEW])
        .trade(1_000, &["Execution(X) Trade PartiallyFilled 10000 1000 9000 1000"])
        .trade(100, &["Execution(X) Trade PartiallyFilled 10000 1100 8900 100"])
        .row("Replace Request(Y,X) 12000", &["Execution(Y,X) Replace PartiallyFilled 12000 1100 10900 0"])
        .trade(10_900, &["Execution(Y) Trade Filled 12000 12000 0 10900"]);
}

#[test]
fn c_1_c_and_c_2_a_a_filled_order_cannot_be_replaced() {
    matrix(SINCE_4_4)
        .row("New Order(X) 10000", &[NEW])
        .trade(10_000, &["Execution(X) Trade Filled 10000 10000 0 10000"])
        .row("Replace Request(Y,X) 12000", &["Cancel Reject(Y,X) Filled, CxlRejReason=0"])
        .row("Replace Request(Z,X) 10000", &["Cancel Reject(Z,X) Filled, CxlRejReason=0"]);
}

#[test]
fn c_3_a_a_part_filled_order_gets_a_lower_quantity() {
    matrix(SINCE_4_4)
        .row("New Order(X) 10000", &[NEW])
        .trade(1_600, &["Execution(X) Trade PartiallyFilled 10000 1600 8400 1600"])
        .row("Replace Request(Y,X) 8000", &["Execution(Y,X) Replace PartiallyFilled 8000 1600 6400 0"])
        .trade(6_400, &["Execution(Y) Trade Filled 8000 8000 0 6400"]);
}

/// The specification's example treats such a request as a cancel of the remainder. This venue rejects it and leaves the
/// decision to the client.
#[test]
fn c_3_b_and_c_3_c_a_replace_to_the_filled_quantity_or_less_is_rejected() {
    matrix(SINCE_4_4)
        .row("New Order(X) 10000", &[NEW])
        .trade(7_000, &["Execution(X) Trade PartiallyFilled 10000 7000 3000 7000"])
        .row("Replace Request(Y,X) 7000", &["Cancel Reject(Y,X) PartiallyFilled, CxlRejReason=2"])
        .row("Replace Request(Z,X) 6000", &["Cancel Reject(Z,X) PartiallyFilled, CxlRejReason=2"]);
}

#[test]
fn d_1_a_one_replace_is_accepted_and_then_another() {
    matrix(SINCE_4_4)
        .row("New Order(X) 10000", &[NEW])
        .trade(1_500, &["Execution(X) Trade PartiallyFilled 10000 1500 8500 1500"])
        .row("Replace Request(Y,X) 8000", &["Execution(Y,X) Replace PartiallyFilled 8000 1500 6500 0"])
        .trade(2_500, &["Execution(Y) Trade PartiallyFilled 8000 4000 4000 2500"])
        .row("Replace Request(Z,Y) 6000", &["Execution(Z,Y) Replace PartiallyFilled 6000 4000 2000 0"])
        .trade(2_000, &["Execution(Z) Trade Filled 6000 6000 0 2000"]);
}

#[test]
fn d_1_b_one_replace_is_rejected_and_then_another_accepted() {
    matrix(SINCE_4_4)
        .row("New Order(X) 10000", &[NEW])
        .trade(3_500, &["Execution(X) Trade PartiallyFilled 10000 3500 6500 3500"])
        .row("Replace Request(Y,X) 8000 99=49", &["Cancel Reject(Y,X) PartiallyFilled, CxlRejReason=2"])
        .row("Replace Request(Z,X) 6000", &["Execution(Z,X) Replace PartiallyFilled 6000 3500 2500 0"])
        .trade(1_500, &["Execution(Z) Trade PartiallyFilled 6000 5000 1000 1500"]);
}

#[test]
fn d_2_a_two_replaces_are_processed_one_after_the_other() {
    matrix(SINCE_4_4)
        .row("New Order(X) 10000", &[NEW])
        .trade(1_000, &["Execution(X) Trade PartiallyFilled 10000 1000 9000 1000"])
        .rows(
            &["Replace Request(Y,X) 8000", "Replace Request(Z,Y) 7000"],
            &[
                "Execution(Y,X) Replace PartiallyFilled 8000 1000 7000 0",
                "Execution(Z,Y) Replace PartiallyFilled 7000 1000 6000 0",
            ],
        )
        .trade(6_000, &["Execution(Z) Trade Filled 7000 7000 0 6000"]);
}

#[test]
fn e_1_an_unsolicited_cancel_and_an_unsolicited_change_give_their_reason() {
    let kill = Command::SetKillSwitch(SetKillSwitch { scope: RiskScope::Session, id: CLIENT, engaged: Some(true) });
    for (version, reason) in [(Fix42, "4"), (Fix44, "8"), (Fix50, "8")] {
        let mut matrix = matrix(&[version]);
        matrix.0[0].send(CLIENT, &[&message("New Order(X) 10000")]);
        let reduce = Command::Reduce(ReduceOrder { orig_cl_ord_id: numeric_id(b"X"), quantity: 1_000 });
        matrix.0[0].apply(CLIENT, reduce);
        assert_eq!(matrix.last([38, 151, 150, 378]), ["9000", "9000", "D", "5"]);
        matrix.0[0].run_operator_command(kill);
        assert_eq!(matrix.last([150, 39, 378, 11, 41]), ["4", "4", reason, "X", ""]);
        assert_eq!(matrix.last([58]), ["the kill switch of the session or account is engaged"]);
    }
}

#[test]
fn f_1_a_an_order_is_rejected() {
    let mut matrix = matrix(SINCE_4_4);
    matrix.row("New Order(X) 10000 110=20000", &["Execution(X) Rejected Rejected 10000 0 0 0"]);
    assert_eq!(matrix.last([37, 103]), ["NONE", "11"]);
}

#[test]
fn f_1_b_poss_resend_and_duplicate_client_ids() {
    let mut matrix = matrix(SINCE_4_4);
    matrix
        .row("New Order(X) 10000", &[NEW])
        .row("New Order(X) 10000 97=Y", &["Execution(X) OrderStatus New 10000 0 10000 0"])
        .row("New Order(X) 20000", &["Execution(X) Rejected New 10000 0 10000 0"]);
    assert_eq!(matrix.last([103]), ["6"]);
    matrix.row("New Order(Y) 15000 97=Y", &["Execution(Y) New New 15000 0 15000 0"]);
}

#[test]
fn g_1_status_requests_in_the_life_of_an_order() {
    let mut matrix = matrix(SINCE_4_4);
    matrix
        .row("Status Request(X)", &["Execution(X) OrderStatus Rejected  0 0 0"])
        .row("New Order(X) 10000", &[NEW])
        .row("Status Request(X)", &["Execution(X) OrderStatus New 10000 0 10000 0"])
        .trade(2_000, &["Execution(X) Trade PartiallyFilled 10000 2000 8000 2000"])
        .row("Status Request(X)", &["Execution(X) OrderStatus PartiallyFilled 10000 2000 8000 0"])
        .trade(8_000, &["Execution(X) Trade Filled 10000 10000 0 8000"])
        .row("Status Request(X)", &["Execution(X) OrderStatus Filled 10000 10000 0 0"]);
    assert_eq!(matrix.last([17]), ["0"]);
}

#[test]
fn i_1_the_unfilled_remainder_of_an_immediate_order_is_canceled() {
    let mut matrix = matrix(SINCE_4_4);
    matrix.row("New Order(X) 10000 59=4", &[NEW, "Execution(X) Canceled Canceled 10000 0 0 0"]);
    let offer = "35=D 11=S 55=OAK 54=2 38=1000 40=2 44=50 60=20270115-08:00:00";
    matrix.expect(&[], |fixture| fixture.send(OTHER, &[offer]));
    matrix.row(
        "New Order(Y) 10000 59=3",
        &[
            "Execution(Y) New New 10000 0 10000 0",
            "Execution(Y) Trade PartiallyFilled 10000 1000 9000 1000",
            "Execution(Y) Canceled Canceled 10000 1000 0 0",
        ],
    );
}

/// The specification's example returns the busted quantity to the order. This venue does not change the book, so that
/// quantity is reported as canceled.
#[test]
fn j_1_a_a_trade_of_a_filled_order_is_busted() {
    let mut matrix = matrix(SINCE_4_4);
    matrix
        .row("New Order(X) 10000", &[NEW])
        .trade(1_000, &["Execution(X) Trade PartiallyFilled 10000 1000 9000 1000"])
        .trade(9_000, &["Execution(X) Trade Filled 10000 10000 0 9000"]);
    let first = field(&matrix.0[0].clients[0].reports[1], 17).to_owned();
    matrix.run_operator_command(bust(1), &["Execution(X) TradeCancel Canceled 10000 9000 0 0"]);
    assert_eq!(matrix.last([19, 6]), [&first, "50"]);
}

#[test]
fn j_1_b_a_trade_of_a_canceled_order_is_busted() {
    matrix(SINCE_4_4)
        .row("New Order(X) 10000", &[NEW])
        .trade(5_000, &["Execution(X) Trade PartiallyFilled 10000 5000 5000 5000"])
        .row("Cancel Request(Y,X)", &["Execution(Y,X) Canceled Canceled 10000 5000 0 0"])
        .run_operator_command(bust(1), &["Execution(X) TradeCancel Canceled 10000 0 0 0"]);
}

#[test]
fn a_bust_reduces_a_live_order_and_a_replace_excludes_the_busted_quantity() {
    matrix(SINCE_4_4)
        .row("New Order(X) 10000", &[NEW])
        .trade(4_000, &["Execution(X) Trade PartiallyFilled 10000 4000 6000 4000"])
        .run_operator_command(bust(1), &["Execution(X) TradeCancel New 6000 0 6000 0"])
        .row("Replace Request(Y,X) 7000", &["Execution(Y,X) Replace New 7000 0 7000 0"]);
}

#[test]
fn an_order_that_is_good_till_a_date_expires_at_the_end_of_that_day() {
    const HOUR_NS: i64 = 3_600_000_000_000;
    let mut matrix = matrix(SINCE_4_4);
    matrix.row("New Order(X) 10000 59=6 432=20270115", &[NEW]);
    assert_eq!(matrix.last([59, 126]), ["6", "20270116-00:00:00.000"]);
    matrix
        .expect(&[], |fixture| fixture.wait(15 * HOUR_NS))
        .expect(&["Execution(X) Expired Expired 10000 0 0 0"], |fixture| fixture.wait(HOUR_NS));
}

fn bust(trade_id: u64) -> Command {
    Command::BustTrade(BustTrade { trade_id })
}

#[test]
fn fix_4_2_has_other_exec_types_and_an_exec_trans_type() {
    let mut matrix = matrix(&[Fix42]);
    matrix
        .row("New Order(X) 10000", &[NEW_42]) // D31, D34
        .row("New Order(X) 10000 97=Y", &["Execution(X) New New Status 10000 0 10000 0"])
        .row("Replace Request(Y,X) 11000", &["Execution(Y,X) Replace Replaced New 11000 0 11000 0"]) // D6
        .trade(1_000, &["Execution(Y) PartialFill PartiallyFilled New 11000 1000 10000 1000"])
        .row("Replace Request(Z,Y) 10000", &["Execution(Z,Y) Replace PartiallyFilled New 10000 1000 9000 0"]) // D13
        .row("Status Request(Z)", &["Execution(Z) PartialFill PartiallyFilled Status 10000 1000 9000 0"])
        .trade(9_000, &["Execution(Z) Fill Filled New 10000 10000 0 9000"])
        .run_operator_command(bust(1), &["Execution(Z) PartialFill Canceled Cancel 10000 9000 0 0"]); // D35
}
