//! The duty cycle of the main port, from a request's bytes through the production link and node to its response.

mod gateway;
#[allow(dead_code, reason = "the client's tests use the rest")]
#[path = "../../../../../client/tests/back_pressure/venue.rs"]
mod venue;

use gateway::{Gateway, SECRET, headers};
use web::auth::{ApiKey, RateLimits, message_key};
use web::trading::batch::{Batch, Completion};
use web::trading::idempotency::Attempt;
use web::trading::problem::Problem;

const POST: &str = "POST /orders";

fn unlimited() -> Gateway {
    Gateway::new(RateLimits::new(0, 0))
}

fn order(quantity: u32) -> String {
    format!(r#"{{"instrument":"OAK","side":"buy","quantity":{quantity},"price":5}}"#)
}

fn list(quantities: &[u32]) -> String {
    format!("[{}]", Vec::from_iter(quantities.iter().copied().map(order)).join(","))
}

/// Times out all commands in flight, as the application does.
fn time_out(gateway: &mut Gateway) {
    let numbers = Vec::from_iter(gateway.orders.batches().sent_by(i64::MAX));
    for number in numbers {
        let problem = Problem { status: 504, code: "outcome_unknown".into(), message: String::new() };
        gateway.orders.batches().fail(number, problem, &gateway.orders.tracker(), &gateway.codec);
    }
    gateway.dispatcher.deliver(&gateway.orders, gateway.venue.now_ns);
}

#[test]
fn an_order_is_placed_changed_and_cancelled_without_the_application() {
    let mut gateway = unlimited();
    let (status, placed) = gateway.call(POST, "", &order(3)).unwrap();
    assert_eq!((status, placed["status"].as_str()), (201, Some("open")));
    let (_, changed) = gateway.call(&format!("PATCH /orders/{}", placed["id"]), "", r#"{"quantity":2}"#).unwrap();
    assert_eq!(changed["quantity"], "2");
    let (status, cancelled) = gateway.call(&format!("DELETE /orders/{}", placed["id"]), "", "").unwrap();
    assert_eq!((status, cancelled["status"].as_str(), gateway.passed_on), (200, Some("cancelled"), 0));
    assert_eq!(gateway.dispatcher.sessions.take_used(), [gateway.trader.1]);
}

#[test]
fn a_request_that_needs_the_application_sends_and_counts_nothing() {
    let mut gateway = Gateway::new(RateLimits::new(1, 2));
    let (plain, elm) = (headers(""), order(1).replace("OAK", "ELM"));
    let requests = [
        (POST, "Authorization: Bearer other\r\n".to_owned(), order(1)),
        (POST, format!("{plain}Origin: http://x\r\n"), order(1)),
        (POST, format!("{}Idempotency-Key: b\r\n", headers("a")), order(1)),
        (POST, plain.clone(), "{}".into()),
        (POST, plain.clone(), format!("[{},{elm}]", order(1))),
        (POST, plain.clone(), list(&[1, 1, 1])),
        ("DELETE /orders/7", plain.clone(), String::new()),
        ("GET /orders", plain, String::new()),
    ];
    for (index, (line, headers, body)) in requests.iter().enumerate() {
        gateway.begin(line, headers, body);
        assert_eq!((gateway.response(), gateway.passed_on, gateway.live_count()), (None, index + 1, 0));
    }
    let (status, placed) = gateway.call(POST, "", &list(&[1, 1])).unwrap();
    assert_eq!((status, gateway.call(POST, "", &order(1))), (201, None));
    let cancel = gateway.call(&format!("DELETE /orders/{}", placed[0]["order"]["id"]), "", "");
    assert_eq!(cancel.unwrap().0, 200, "a cancel is exempt from the limits");
}

#[test]
fn a_grant_admits_only_a_valid_key_with_the_trade_scope() {
    let read_only = |gateway: &mut Gateway| {
        let key = ApiKey { scopes: vec!["read".into()], limits: RateLimits::new(0, 0) };
        gateway.dispatcher.sessions.keys.insert(message_key(SECRET), key);
    };
    let changes: [fn(&mut Gateway); 4] = [
        read_only,
        |gateway| gateway.dispatcher.sessions.keys.remove(&message_key(SECRET)),
        |gateway| gateway.dispatcher.sessions.revoke_grants(),
        |gateway| gateway.dispatcher.sessions.remove(gateway.trader.1),
    ];
    for change in changes {
        let mut gateway = unlimited();
        let id = gateway.call(POST, "", &order(1)).unwrap().1["id"].clone();
        change(&mut gateway);
        assert_eq!(
            [gateway.call(POST, "", &order(1)), gateway.call(&format!("DELETE /orders/{id}"), "", "")],
            [None, None]
        );
        assert_eq!((gateway.passed_on, gateway.live_count()), (2, 1));
    }
}

#[test]
fn a_retry_gets_its_first_response_and_another_request_is_refused_entirely() {
    let mut gateway = unlimited();
    let requests = [order(1), list(&[1, 2]), list(&[1, 2, 3]), list(&[0, 2]).replace(":0", ":0.5"), list(&[2])];
    for (key, request) in requests.iter().enumerate().map(|(index, request)| (index.to_string(), request)) {
        let first = gateway.call(POST, &key, request).unwrap();
        let live = gateway.live_count();
        for other in requests.iter().filter(|other| *other != request) {
            let (status, body) = gateway.call(POST, &key, other).unwrap();
            assert_eq!((status, body["error"].as_str()), (422, Some("key_reused")), "{other} after {request}");
        }
        assert_eq!((first.0, gateway.call(POST, &key, request), gateway.live_count()), (201, Some(first), live));
    }
    assert_eq!(gateway.passed_on, 0);
}

#[test]
fn a_retry_gets_its_first_response_after_an_amendment_and_a_refusal_leaves_its_key_free() {
    let mut gateway = unlimited();
    let requests = [("fits", order(2)), ("fits no more", order(3)), ("list", list(&[2, 3]))];
    let send_all =
        |gateway: &mut Gateway| requests.each_ref().map(|(key, body)| gateway.call(POST, key, body).unwrap());
    let first = send_all(&mut gateway);
    gateway.amend(2);
    assert_eq!((send_all(&mut gateway), gateway.live_count()), (first, 0));
    assert_eq!(gateway.call(POST, "new", &order(3)).unwrap().0, 409);
    assert_eq!(gateway.call(POST, "new", &order(4)).unwrap().0, 201);
}

#[test]
fn a_list_is_not_sent_if_its_key_is_revoked_during_the_reservation() {
    let mut gateway = unlimited();
    gateway.begin(POST, &headers("list"), &list(&[1, 2]));
    gateway.dispatcher.sessions.remove_key(&message_key(SECRET));
    let (head, body) = gateway.response().unwrap();
    assert!(head.starts_with("HTTP/1.1 401 ") && head.contains("www-authenticate: Bearer"), "{head}");
    assert_eq!((body["error"].as_str(), gateway.live_count()), (Some("wrong_key"), 0));
}

#[test]
fn only_the_timeout_of_a_command_with_an_effect_leaves_the_outcome_unknown() {
    let mut gateway = unlimited();
    gateway.amend(2);
    for (key, body, error) in
        [("a", list(&[2, 2]), "venue_busy"), ("b", order(3), "venue_busy"), ("c", order(2), "outcome_unknown")]
    {
        gateway.begin(POST, &headers(key), &body);
        time_out(&mut gateway);
        let (head, body) = gateway.response().unwrap();
        assert_eq!((body["error"].as_str(), head.contains("retry-after: 1")), (Some(error), error == "venue_busy"));
    }
    assert_eq!(gateway.live_count(), 1);
}

#[test]
fn a_websocket_order_whose_probe_times_out_is_known_to_have_done_nothing() {
    let mut gateway = unlimited();
    gateway.amend(2);
    let message = format!(r#"{{"op":"place","idempotency_key":"a","order":{}}}"#, order(3));
    let batch = Batch::of_message(&message, &mut gateway.orders.tracker(), &gateway.codec, engine::LOGIC_VERSION);
    send(&mut gateway, batch);
    time_out(&mut gateway);
    let Some((_, Completion::Response(_, text))) = gateway.orders.batches().completed_for_application.pop() else {
        panic!("a message has a response")
    };
    assert!(text.starts_with(br#"{"status":503,"problem":{"error":"venue_busy""#));
}

#[test]
fn the_application_is_notified_when_its_own_batch_ends() {
    let mut gateway = unlimited();
    gateway.call(POST, "list", &list(&[1, 2])).unwrap();
    for (scope, is_in_use) in [("1", true), ("2", false), ("2", false)] {
        gateway.dispatcher.sessions.results.clear();
        send(&mut gateway, Batch::of_command(Attempt::probe(b"list", scope)));
        assert_eq!((gateway.response(), gateway.dispatcher.sessions.results.len()), (None, 1));
        let Some((_, Completion::Result(result))) = gateway.orders.batches().completed_for_application.pop() else {
            panic!("a command has a result")
        };
        assert_eq!(result.reason == engine::event::RejectReason::KeyReused as u8, is_in_use);
    }
}

/// Sends a batch of the application.
fn send(gateway: &mut Gateway, batch: Batch) {
    let ((link, slot), mut batches) = (gateway.trader, gateway.orders.batches());
    let id = batches.add(batch, None);
    let push = |command: &[u8]| gateway.venue.links[link].push_body(slot, command).unwrap();
    assert_eq!(batches.send(id, 0, &mut gateway.orders.tracker(), push), (1, 0));
}
