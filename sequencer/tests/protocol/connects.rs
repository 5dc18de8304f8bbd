//! A member responds to a repeated `Connect` only if the earlier response stream has been closed.

use crate::egress_harness::RecordingOutboxes;
use crate::harness::TestSequencer;
use engine::message;
use messages::durability::Durability::Quorum;
use sequencer::node::ingress::{Ingress, PROTOCOL_VERSION, PollAction};
use sequencer::node::redirector::Redirector;

/// A client that sends the same `Connect` in every duty cycle.
struct RepeatingClient;

impl Ingress for RepeatingClient {
    fn refresh(&mut self) -> usize {
        1
    }
    fn stream_id(&self, _: usize) -> i64 {
        1
    }
    fn receive(&mut self, _: usize, on_message: &mut dyn FnMut(&[u8]) -> PollAction) -> Result<usize, String> {
        let mut root = [0; 64];
        let length = message!(connect_codec::ConnectEncoder, &mut root, |connect| {
            connect.correlation_id(7).response_stream(1).protocol_version(PROTOCOL_VERSION)
        });
        on_message(&[&root[..length], &[9, 0], b"aeron:ipc"].concat());
        Ok(1)
    }
}

fn connects_served(member: &mut Redirector<RecordingOutboxes>) -> usize {
    for _ in 0..3 {
        member.duty_cycle(&mut RepeatingClient, 0).expect("a duty cycle");
    }
    std::mem::take(&mut member.connections.connects)
}

#[test]
fn a_repeated_connect_is_served_again_after_a_step_down() {
    let mut member = Redirector::new(RecordingOutboxes::default(), 0);
    assert_eq!((connects_served(&mut member), connects_served(&mut member)), (1, 0));
    let leader = member.promote(TestSequencer::new(Quorum).sequencer);
    let log = leader.sequencer.log_position();
    let (_, mut member) = leader.step_down(log, &mut ()).expect("a step down");
    assert_eq!((connects_served(&mut member), connects_served(&mut member)), (1, 0));
}
