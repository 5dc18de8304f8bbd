//! Executes released frames and passes their events to the egress.

use super::{FrameSink, Sequencer};
use crate::client::reply::Reply;
use crate::ingress::intake::Intake;
use crate::log::block::BlockError;
use crate::log::frame::{SequencedFrame, aligned};
use crate::log::publish::Publish;
use crate::replica::prefetcher::FramePrefetcher;
use crate::replica::{Applied, Replica};
use engine::event::{Administered, Event};
use engine::invariant;
use messages::durability::Durability;
use messages::publish_codec;
use prefetch::{lines_ahead, prefetch};

impl Sequencer {
    /// Executes up to `frames_max` released frames and passes them to `egress`. Returns their number.
    #[inline]
    pub fn execute(&mut self, frames_max: usize, egress: &mut impl FrameSink) -> Result<usize, BlockError> {
        let executed_before = self.positions.executed;
        let last = self.positions.released.min(executed_before.saturating_add(frames_max as u64));
        while self.positions.executed < last {
            self.execute_in_block(last, egress)?;
        }
        Ok((self.positions.executed - executed_before) as usize)
    }

    /// Executes at least one frame, and continues up to seq `last` or the end of the block.
    #[inline(never)]
    fn execute_in_block(&mut self, last: u64, egress: &mut impl FrameSink) -> Result<(), BlockError> {
        // This goes by blocks, and so does not rely on the seqs from which `release` decides.
        let may_run_ahead = self.config.durability == Durability::Relaxed && self.is_epoch_persisted();
        let Self { blocks, replica, intake, positions, .. } = self;
        let seq = positions.executed + 1;
        invariant!(may_run_ahead || blocks.is_next_frame_persisted(), "seq {seq} was released before it was durable");
        let frames = blocks.unexecuted();
        let mut prefetcher = FramePrefetcher::new(frames, &mut replica.engine, &replica.sessions);
        let (mut rest, mut sender) = (frames, 0);
        loop {
            lines_ahead(rest).for_each(prefetch);
            if let Some(prefetcher) = &mut prefetcher {
                prefetcher.step(&mut replica.engine, &replica.sessions);
            }
            // Nearly all frames are plain, that is, order commands without trailing data. They take a fast path.
            let (session, length) = match SequencedFrame::read_plain(rest) {
                Some(frame) if replica.is_plain(&frame) => {
                    replica.apply_plain(&frame)?;
                    emit(&frame, Applied::Command, replica, egress)
                }
                _ => execute_any(rest, replica, intake, egress)?,
            };
            if session != sender {
                if sender != 0 {
                    intake.prune_executed(sender, replica.sessions()); // once per run of one session's commands
                }
                sender = session;
            }
            positions.executed = replica.position().seq;
            rest = &rest[aligned(length)..];
            if rest.is_empty() || positions.executed >= last {
                break;
            }
        }
        intake.prune_executed(sender, replica.sessions());
        if rest.is_empty() {
            egress.block_executed(replica);
        }
        let executed_bytes = frames.len() - rest.len();
        blocks.mark_executed(executed_bytes);
        Ok(())
    }
}

#[inline(never)]
fn execute_any(
    bytes: &[u8],
    replica: &mut Replica,
    intake: &mut Intake,
    egress: &mut impl FrameSink,
) -> Result<(u32, usize), BlockError> {
    let frame = SequencedFrame::read(bytes).map_err(|_| BlockError::Frame)?;
    let applied = replica.apply(&frame)?;
    let reply = acknowledged_reply(&frame, replica);
    let emitted = emit(&frame, applied, replica, egress);
    if let Some(reply) = reply {
        intake.forward_reply(reply.recipient, |connection| egress.reply(connection, &reply));
    }
    Ok(emitted)
}

/// Returns the reply in the frame that the replica has just executed. A duplicate under a key has no event.
#[inline]
fn acknowledged_reply<'a>(frame: &SequencedFrame<'a>, replica: &Replica) -> Option<Reply<'a>> {
    let (sender, body) = (frame.command.session, frame.command.body);
    let [Event::Administered(Administered { template: publish_codec::SBE_TEMPLATE_ID, .. }), ..] = replica.events()
    else {
        return None;
    };
    let (reply_to, recipient) = Publish::address(body).filter(|(_, recipient)| *recipient != 0)?;
    let (user, needs_same_topic) = (replica.sessions().get(sender)?.owner, replica.services().has_reservations());
    Some(Reply { seq: frame.seq, time_ns: frame.time_ns, reply_to, recipient, sender, user, needs_same_topic, body })
}

/// Passes an executed frame to the egress, and returns its session and length.
#[inline(always)]
fn emit(frame: &SequencedFrame, applied: Applied, replica: &mut Replica, egress: &mut impl FrameSink) -> (u32, usize) {
    let (events, copies) = replica.events_and_copies();
    egress.applied(frame, applied, events, copies);
    (frame.command.session, frame.length)
}
