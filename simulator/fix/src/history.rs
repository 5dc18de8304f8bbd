//! The simulated recorder's responses to a gateway: events with their commands, checkpoints and instruments.

use engine::Engine;
use engine::rows::EventRow;
use fix::client::{RecordedEvents, SessionState};
use fix_io::conductor::OrderMessage;
use recorder::gateway_state::GatewayState;
use recorder::instrument_rows::RowWithMinimums;
use sequencer::event_log::session_commands::{append_gateway_command, commands_of_events};
use sequencer::log::block::SealedBlock;
use simulator::actors::session_log::SessionLog;
use std::collections::BTreeMap;

/// Small, so that faults strike in the middle of a response.
const EVENTS_PER_BATCH: u64 = 64;
/// Distance between a session's checkpoints.
const CHECKPOINT_EVENTS: u64 = 1_000;

/// The parts of the committed log that a [`SessionLog`] lacks.
#[derive(Default)]
pub struct History {
    blocks: usize,
    /// By session: its commands with FIX fields, in the event log's format.
    commands: BTreeMap<u32, Vec<u8>>,
    /// The log's epoch at each seq; the first has seq 1.
    epochs: Vec<u32>,
}

impl History {
    /// Reads the blocks that were committed since the last call.
    pub fn follow(&mut self, blocks: &[Vec<u8>]) {
        for block in &blocks[std::mem::replace(&mut self.blocks, blocks.len())..] {
            for frame in SealedBlock::read(block).expect("the checker has read it").frames().flatten() {
                append_gateway_command(&frame, self.commands.entry(frame.command.session).or_default());
                self.epochs.push(frame.epoch);
            }
        }
    }

    /// Returns the first batch of a session's events `first..=last`, or `None` if the log has none of them.
    pub fn events(&self, log: &SessionLog, session: u32, first: u64, last: u64) -> Option<RecordedEvents> {
        let count = (last + 1 - first).min(EVENTS_PER_BATCH) as usize;
        let mut rows = log.events(session).skip(first as usize - 1).take(count).copied().peekable();
        let epoch_of = |row: &EventRow| self.epochs[row.seq as usize - 1];
        let epoch = epoch_of(rows.peek()?);
        let rows = Vec::from_iter(rows.take_while(|row| epoch_of(row) == epoch));
        let stored = self.commands.get(&session).map_or(&[][..], Vec::as_slice);
        let mut commands = vec![0; stored.len()];
        let (_, length) = commands_of_events(stored, &rows, &mut commands);
        Some(RecordedEvents::new(first, epoch, rows, commands[..length].to_vec()))
    }

    /// Returns a session's newest checkpoint up to `event`, encoded and decoded as on its way from a recorder.
    pub fn checkpoint(&self, log: &SessionLog, session: u32, event: u64) -> SessionState {
        let (mut state, mut encoded) = (SessionState::new(event), Vec::new());
        while let Some(mut batch) = self.events(log, session, state.next_event(), event - event % CHECKPOINT_EVENTS) {
            while let Some(recorded) = batch.peek() {
                state.skip(recorded.event, recorded.command);
                batch.advance();
            }
        }
        state.write(&mut encoded);
        SessionState::read(&encoded, event).expect("a checkpoint is readable")
    }
}

/// Returns the message with all instruments, and the quote asset of each funded one.
pub fn instruments(engine: &Engine) -> OrderMessage {
    let name = |id| Some(String::from_utf8_lossy(&engine.funding(id)?.quote.name).trim_end_matches('\0').to_owned());
    let quote_assets = engine.instruments().filter_map(|terms| Some((terms.id, name(terms.id)?)));
    OrderMessage::Instruments(RowWithMinimums::all(engine), quote_assets.collect())
}
