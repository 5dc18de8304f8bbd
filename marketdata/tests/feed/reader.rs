//! The feed reader's decisions: what it requests from whom, when it gives up, and when it subscribes again.

use crate::allocator::count_allocations;
use crate::scene::{MS_NS, STEP_NS, Scene, Service, line};
use marketdata::Packetizer;
use marketdata::limits::{DRAIN_PACKETS_MAX, MESSAGES_PER_REQUEST_MAX as PAGE, SILENCE_NS};
use marketdata::packet::HEADER_BYTES;
use marketdata::reader::Notice;
use marketdata::reader::transport::Stream;

fn line_indices(scene: &mut Scene) -> Vec<u32> {
    scene.reader.line_states().iter().map(|line| line.index).collect()
}

#[test]
fn a_gap_that_is_being_filled_slowly_is_requested_once() {
    let mut scene = Scene::new(1, None);
    scene.publishers[0].pace = 1;
    scene.chatter(20_000, false);
    assert!(scene.run_until(60_000, Scene::has_caught_up) > 4_000);
    assert_eq!(scene.publishers[0].requests, [(2, 20_000)]);
    scene.assert_complete();
}

#[test]
fn a_gap_of_many_pages_is_filled_although_the_reader_pauses() {
    let mut scene = Scene::new(1, Some(3 * PAGE));
    scene.chatter(2 * PAGE + 5, false);
    scene.run_until(1_000, |scene| scene.numbers.len() as u64 >= PAGE / 2);
    assert_eq!(scene.publishers[0].requests, [(2, PAGE)]);
    scene.publishers[0].service = Service::Ignores;
    scene.run_until(1_000, |scene| scene.numbers.len() as u64 >= PAGE);
    scene.run(200);
    scene.run_publishers(100_000 * MS_NS);
    scene.run(200);
    scene.publishers[0].service = Service::Serves;
    scene.run_until(5_000, Scene::has_caught_up);
    assert!(scene.publishers[0].requests.iter().all(|(_, count)| *count <= PAGE));
    scene.assert_complete();
}

#[test]
fn a_reader_that_is_too_far_behind_takes_a_snapshot_at_once() {
    let mut scene = Scene::new(1, Some(100));
    scene.chatter(100, false);
    scene.run_until(100, Scene::has_caught_up);
    scene.assert_complete();
    scene.chatter(101, false);
    assert_eq!(scene.run_until(100, Scene::has_skipped), 10);
    scene.run_until(1_100, Scene::has_caught_up);
    assert_eq!(scene.publishers[0].requests, [(2, 100), (0, 0)]);
}

#[test]
fn a_reader_outwaits_a_publisher_that_drops_its_requests_only_if_it_needs_every_message() {
    for (gap_max, is_down, patience_ms) in [(None, false, 60_000), (Some(1_000), false, 3_000), (None, true, 3_000)] {
        let mut scene = Scene::new(1, gap_max);
        scene.publishers[0].service = Service::Ignores;
        scene.publishers[0].port.is_down.set(is_down);
        scene.chatter(100, false);
        let waited_ms = scene.run_until(70_000, Scene::has_skipped);
        assert!((patience_ms..patience_ms + 200).contains(&waited_ms), "{waited_ms}");
    }
}

#[test]
fn a_gap_is_filled_by_the_other_publisher_if_one_fails() {
    for (service, failing) in [Service::Ignores, Service::Refuses].into_iter().flat_map(|it| [(it, 0), (it, 1)]) {
        let mut scene = Scene::new(2, None);
        scene.publishers[failing].service = service;
        for _ in 0..3 {
            scene.chatter(10_000, false);
            scene.run_until(500, Scene::has_caught_up);
        }
        scene.assert_complete();
    }
}

#[test]
fn a_refusal_ends_one_gap_and_does_not_affect_the_next() {
    let mut scene = Scene::new(1, None);
    scene.publishers[0].service = Service::Refuses;
    scene.chatter(10, false);
    scene.run_until(30, Scene::has_skipped);
    scene.run_until(1_100, Scene::has_caught_up);
    scene.publishers[0].service = Service::Serves;
    scene.chatter(10, false);
    scene.run_until(30, Scene::has_caught_up);
    assert_eq!((scene.numbers.len(), scene.books.receiver.counts().skipped), (10, 1));
}

#[test]
fn a_gap_is_kept_while_no_publisher_is_live() {
    let mut scene = Scene::new(1, Some(1_000));
    scene.chatter(100, false);
    scene.step();
    scene.publishers[0].is_silent = true;
    scene.run(100_000);
    scene.publishers[0].is_silent = false;
    scene.run_until(1_000, Scene::has_caught_up);
    scene.assert_complete();
}

#[test]
fn the_packets_beyond_a_filled_gap_are_applied_over_many_polls() {
    let mut scene = Scene::new(1, None);
    scene.publishers[0].service = Service::Ignores;
    scene.chatter(1, false);
    (0..5 * DRAIN_PACKETS_MAX).for_each(|_| scene.chatter(1, true));
    scene.run(100);
    scene.publishers[0].service = Service::Serves;
    scene.run_until(200, |scene| !scene.numbers.is_empty());
    assert_eq!((scene.numbers.len(), scene.reader.due_ns()), (DRAIN_PACKETS_MAX + 1, scene.now_ns));
    assert_eq!(scene.run_until(100, Scene::has_caught_up), 40);
    scene.assert_complete();
}

#[test]
fn a_snapshot_in_flight_is_not_requested_again() {
    let mut scene = Scene::unread(1, None);
    scene.add_orders(10_000);
    scene.publishers[0].pace = 1;
    assert!(scene.run_until(60_000, Scene::has_caught_up) > 3_000);
    assert_eq!(scene.publishers[0].requests, [(0, 0)]);
}

#[test]
fn a_current_reader_leaves_the_snapshot_cycle_and_returns_when_it_needs_it() {
    let mut scene = Scene::new(1, Some(0));
    let is_subscribed = |scene: &Scene| scene.publishers[0].port.has_subscriber(Stream::Snapshots);
    scene.run_until(500, |scene| !is_subscribed(scene));
    scene.publishers[0].pace = 0;
    scene.chatter(1, false);
    scene.run_until(600, is_subscribed);
}

#[test]
fn a_poll_is_due_when_the_books_go_stale() {
    let mut scene = Scene::new(1, None);
    let heard_ns = scene.now_ns;
    while scene.is_current() {
        scene.now_ns = scene.reader.due_ns();
        scene.poll().expect("the feed is the same");
    }
    assert_eq!(scene.now_ns, heard_ns + SILENCE_NS);
}

#[test]
fn an_evicted_reader_rejoins_when_it_is_polled_and_gets_every_message() {
    let mut scene = Scene::new(2, None);
    scene.publishers[0].is_silent = true;
    scene.publishers[1].port.evict();
    scene.chatter(100, true);
    scene.run_publishers(10_000 * MS_NS);
    scene.step();
    assert!(!scene.is_current() && !scene.publishers[1].port.has_subscriber(Stream::Messages));
    scene.run_until(1_000, Scene::has_caught_up);
    scene.assert_complete();
}

#[test]
fn a_silent_line_is_replaced_only_if_it_is_overrun_or_its_flow_is_lost() {
    let mut scene = Scene::new(1, None);
    scene.reader.transport.overruns += 1; // of another subscriber
    scene.run(1_000);
    scene.publishers[0].is_silent = true;
    scene.run(10_000);
    assert_eq!(line_indices(&mut scene), [0]);
    scene.reader.transport.overruns += 1;
    scene.run(500);
    assert_eq!(line_indices(&mut scene), [1]);
    scene.publishers[0].is_silent = false;
    scene.run_until(1_000, Scene::is_current);
    scene.publishers[0].is_silent = true;
    scene.publishers[0].port.is_down.set(true);
    scene.run(10_000);
    assert_eq!(line_indices(&mut scene), [2]);
}

#[test]
fn a_request_stream_that_has_lost_its_publisher_is_replaced_once() {
    let mut scene = Scene::new(1, None);
    scene.run(500);
    scene.publishers[0].port.is_down.set(true);
    scene.run(5_000);
    assert_eq!(scene.reader.line_states()[0].request_streams, 2);
}

#[test]
fn a_reader_continues_through_the_next_media_driver_after_a_proof() {
    let mut scene = Scene::new(1, None);
    scene.chatter(5, true);
    scene.step();
    scene.reader.transport.driver = None;
    scene.step();
    assert!(!scene.is_current());
    (scene.reader.transport.driver, scene.publishers[0].session_id) = (Some(2), 2);
    scene.chatter(5, true);
    scene.run_until(1_000, Scene::has_caught_up);
    assert_eq!(scene.publishers[0].requests, [(6, 6)]);
    assert_eq!(scene.reader.take_notices(), [Notice::DriverLost, Notice::DriverFound]);
    scene.assert_complete();
}

#[test]
fn a_reader_that_was_timed_out_may_join_at_an_old_heartbeat() {
    let (mut scene, mut old) = (Scene::new(1, None), [0; HEADER_BYTES]);
    scene.packets.heartbeat(&mut old);
    scene.chatter(5, true);
    scene.step();
    scene.reader.transport.driver = Some(2);
    scene.poll().expect("the feed is the same");
    assert!(scene.publishers[0].port.has_subscriber(Stream::Messages));
    scene.publishers[0].port.send(Stream::Messages, scene.publishers[0].session_id, &old);
    scene.chatter(5, true);
    scene.run(5_000);
    assert!(scene.has_caught_up());
    scene.assert_complete();
}

#[test]
fn a_restarted_publisher_needs_no_proof_while_another_is_live() {
    for (publishers, requests) in [(1, 1), (2, 0)] {
        let mut scene = Scene::new(publishers, None);
        scene.chatter(5, true);
        scene.step();
        let before = scene.reader.liveness().requests_sent;
        scene.publishers[0].session_id += 1;
        scene.run(100);
        assert!(scene.has_caught_up());
        assert_eq!(scene.reader.liveness().requests_sent - before, requests);
    }
}

#[test]
fn a_publisher_of_another_feed_is_ignored_until_it_is_the_only_one() {
    let mut scene = Scene::new(2, None);
    let mut foreign = [0; HEADER_BYTES];
    Packetizer::new(8).heartbeat(&mut foreign);
    scene.publishers[1].is_silent = true;
    let step = |scene: &mut Scene| {
        scene.run_publishers(STEP_NS);
        scene.publishers[1].port.send(Stream::Messages, 1, &foreign);
        scene.poll()
    };
    (0..1_000).for_each(|_| assert_eq!(step(&mut scene), Ok(0)));
    assert!(scene.is_current() && scene.reader.liveness().live_publishers(scene.now_ns) == 1);
    scene.publishers[0].is_silent = true;
    assert_eq!((0..1_000).position(|_| step(&mut scene).is_err()), Some((SILENCE_NS / STEP_NS) as usize));
}

#[test]
fn a_change_of_publishers_keeps_the_lines_that_stay() {
    let mut scene = Scene::new(3, None);
    scene.reader.set_channels(vec![line(1)]);
    scene.step();
    scene.reader.set_channels(vec![line(0), line(1)]);
    scene.step();
    assert_eq!(line_indices(&mut scene), [1, 3]);
    assert!(!scene.publishers[2].port.has_subscriber(Stream::Messages));
}

#[test]
fn the_price_history_comes_whole_from_one_live_publisher() {
    let chunk = |offset: u32, data: &[u8]| [&offset.to_le_bytes(), &4_u32.to_le_bytes()[..], data].concat();
    let mut scene = Scene::new(2, None);
    let fetch = |scene: &mut Scene, publisher: usize, chunks: &[Vec<u8>]| {
        assert_eq!(scene.reader.poll_history(scene.now_ns), None);
        chunks.iter().for_each(|chunk| scene.publishers[publisher].port.send(Stream::History, 1, chunk));
        scene.reader.poll_history(scene.now_ns)
    };
    assert_eq!(fetch(&mut scene, 0, &[chunk(2, b"xx"), vec![1], chunk(0, b"xx")]), None);
    scene.publishers[0].is_silent = true;
    scene.run(3_000);
    let history = fetch(&mut scene, 1, &[chunk(2, b"yy"), chunk(0, b"ab"), chunk(2, b"cd")]);
    assert_eq!(history.as_deref(), Some(&b"abcd"[..]));
    scene.reader.end_history();
    assert!(!scene.publishers[1].port.has_subscriber(Stream::History));
}

#[test]
fn a_poll_of_current_books_allocates_nothing() {
    let mut scene = Scene::new(3, None);
    for step in 0..1_000 {
        scene.chatter(50, true);
        scene.run_publishers(STEP_NS);
        let (_, allocations) = count_allocations(|| scene.reader.poll(&mut scene.books, scene.now_ns));
        assert!(step < 100 || allocations == 0, "{allocations} in step {step}");
        scene.books.receiver.drop_updates(50);
    }
    assert!(scene.has_caught_up());
}
