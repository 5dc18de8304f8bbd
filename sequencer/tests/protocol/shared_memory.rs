//! A client that shares memory with the node modifies a command while the node reads it.

use crate::egress_harness::RecordingOutboxes;
use crate::harness::{MemoryJournal, TestSequencer, command};
use messages::durability::Durability::Fsync;
use sequencer::egress::Egress;
use sequencer::ingress::intake::Claim;
use sequencer::limits::COMMAND_BODY_BYTES_MAX;
use sequencer::log::block::SealedBlock;
use sequencer::log::frame::COMMAND_HEADER_BYTES;
use sequencer::node::Node;
use sequencer::node::ingress::{Ingress, PollAction};
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering::Relaxed};
use std::thread;

const COMMAND_COUNT: u64 = 500;

/// Memory with two writers, like a term buffer.
struct SharedBuffer(Vec<AtomicU8>);

impl SharedBuffer {
    fn write(&self, bytes: &[u8]) {
        self.0.iter().zip(bytes).for_each(|(to, from)| to.store(*from, Relaxed));
    }

    fn bytes(&self) -> &[u8] {
        // SAFETY: pointer and length describe the live vector, and `AtomicU8` has the layout of `u8`. The concurrent
        // writes are deliberate: they reproduce what an IPC client can do.
        unsafe { std::slice::from_raw_parts(self.0.as_ptr().cast(), self.0.len()) }
    }
}

impl Ingress for &SharedBuffer {
    fn refresh(&mut self) -> usize {
        1
    }
    fn stream_id(&self, _: usize) -> i64 {
        1
    }
    fn receive(&mut self, _: usize, on_message: &mut dyn FnMut(&[u8]) -> PollAction) -> Result<usize, String> {
        on_message(self.bytes());
        Ok(1)
    }
}

fn flip_until(done: &AtomicBool, byte: &AtomicU8) {
    while !done.load(Relaxed) {
        byte.fetch_xor(1, Relaxed);
        std::hint::spin_loop();
    }
}

#[test]
fn the_stamped_bytes_are_the_validated_bytes_despite_concurrent_writes() {
    let body = vec![0; COMMAND_BODY_BYTES_MAX];
    let shared = SharedBuffer((0..COMMAND_HEADER_BYTES + body.len()).map(|_| AtomicU8::new(0)).collect());
    let done = AtomicBool::new(false);
    let TestSequencer { mut sequencer, now_ns, .. } = TestSequencer::new(Fsync);
    let logon = sequencer.open_session(Claim::default(), 1).expect("a new session");
    let (mut node, mut log) =
        (Node::new(sequencer, Egress::new(RecordingOutboxes::default(), Fsync)), MemoryJournal(Vec::new()));
    thread::scope(|scope| {
        scope.spawn(|| flip_until(&done, &shared.0[COMMAND_HEADER_BYTES]));
        for number in 1..=COMMAND_COUNT {
            shared.write(&command(logon, number, &body));
            while node.counts.commands < number {
                node.duty_cycle(now_ns, &mut &shared, &mut log, &mut ()).expect("a duty cycle");
            }
        }
        done.store(true, Relaxed);
    });
    let commands = log.0.iter().flat_map(|block| SealedBlock::read(block).expect("a block").frames());
    let corrupt = commands
        .map(|frame| frame.expect("a frame").command)
        .filter(|command| crc32c::crc32c(command.body) != command.crc);
    assert_eq!(corrupt.count(), 0);
}
