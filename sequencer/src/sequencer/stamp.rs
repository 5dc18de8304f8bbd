//! Stamps the commands that sessions send.

use super::{CheckedCommand, Sequencer};
use crate::ingress::intake::{CommandRun, ConnectionId, Verdict};
use crate::log::block::{Block, Stamp};
use crate::log::frame::{CommandFrame, FrameError, SEQUENCED_HEADER_BYTES, aligned};

impl Sequencer {
    /// Handles the command at the start of `bytes`, and stamps it if it has the session's next number. The caller must
    /// have checked capacity.
    pub fn on_command(&mut self, connection: ConnectionId, bytes: &[u8]) -> Result<CheckedCommand, FrameError> {
        let frame = CommandFrame::read(bytes)?;
        let verdict = self.intake.check_command(connection, &frame, self.replica.sessions());
        if matches!(verdict, Verdict::Stamp) {
            let stamp = self.next_stamp();
            self.blocks.append(stamp, frame.bytes);
        }
        Ok(CheckedCommand::of(&frame, verdict))
    }

    /// Stamps a *run*: one session's consecutively numbered commands at the start of `bytes`, as long as the open block
    /// has space. Calls `stamped` for each. Returns the remaining bytes, whose first command may need
    /// [`Sequencer::on_command`].
    #[inline]
    pub fn on_run<'a>(
        &mut self,
        connection: ConnectionId,
        bytes: &'a [u8],
        stamped: impl FnMut(&CommandFrame),
    ) -> &'a [u8] {
        let last = Stamp { seq: self.positions.stamped, time_ns: self.stamp_time_ns(), epoch: self.epoch };
        let Some(run) = CommandFrame::session_of(bytes).and_then(|session| self.intake.start_run(connection, session))
        else {
            return bytes;
        };
        let (stamp, rest) = stamp_run(run, self.blocks.open_mut(), last, bytes, stamped);
        if stamp != last {
            self.stamped_through(stamp);
        }
        rest
    }
}

/// Stamps the commands of a run. Returns the last stamp and the remaining bytes.
#[inline(never)]
fn stamp_run<'a>(
    mut run: CommandRun,
    block: &mut Block,
    mut last: Stamp,
    mut rest: &'a [u8],
    mut stamped: impl FnMut(&CommandFrame),
) -> (Stamp, &'a [u8]) {
    loop {
        // Inlined twice: with a constant length, the checksum and the copy need no loop.
        let length = match CommandFrame::read_new_order_sized(rest) {
            Some(frame) => stamp_next(&mut run, block, &mut last, &frame, &mut stamped),
            None => match CommandFrame::read(rest) {
                Ok(frame) => stamp_next(&mut run, block, &mut last, &frame, &mut stamped),
                Err(_) => None,
            },
        };
        let Some(length) = length else { return (last, rest) };
        rest = rest.get(length..).unwrap_or_default();
    }
}

/// Stamps one frame and returns its padded length, or `None` if the frame ends the run.
#[inline(always)]
fn stamp_next(
    run: &mut CommandRun,
    block: &mut Block,
    last: &mut Stamp,
    frame: &CommandFrame,
    stamped: &mut impl FnMut(&CommandFrame),
) -> Option<usize> {
    let length = aligned(frame.bytes.len());
    if block.remaining() < SEQUENCED_HEADER_BYTES + length || !run.take(frame) {
        return None;
    }
    last.seq += 1;
    block.append(*last, frame.bytes);
    stamped(frame);
    Some(length)
}
