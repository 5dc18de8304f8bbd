//! Prefetches the sessions of upcoming commands, and announces those to the engine, so that it can prefetch for large
//! books and many wallets.

use crate::log::block::Frames;
use crate::session::table::Sessions;
use engine::{Engine, LOOKAHEAD};

/// Number of frames between the prefetch of a session and that of its outcomes.
const SESSION_STRIDE: usize = 4;

/// Cursor that runs `LOOKAHEAD` frames ahead of execution.
pub(crate) struct FramePrefetcher<'a> {
    upcoming: Frames<'a>,
    /// The senders of the last frames, newest first.
    senders: [u32; SESSION_STRIDE],
}

impl<'a> FramePrefetcher<'a> {
    /// Announces the first frames. Returns `None` if the engine would not benefit.
    #[inline]
    pub fn new(frames: &'a [u8], engine: &mut Engine, sessions: &Sessions) -> Option<Self> {
        let prefetcher = Self { upcoming: Frames { rest: frames }, senders: [0; _] };
        let mut prefetcher = engine.should_prefetch().then_some(prefetcher)?;
        for _ in 0..LOOKAHEAD {
            if prefetcher.upcoming.rest.is_empty() {
                break;
            }
            prefetcher.step(engine, sessions);
        }
        Some(prefetcher)
    }

    /// Announces one more frame. Call it before executing each frame.
    #[inline(never)]
    pub fn step(&mut self, engine: &mut Engine, sessions: &Sessions) {
        let frame = self.upcoming.next().and_then(Result::ok);
        let command = frame.map(|frame| frame.command).filter(|command| command.session != 0 && command.number != 0);
        let (sender, [newest, second, third, oldest]) = (command.map_or(0, |command| command.session), self.senders);
        self.senders = [sender, newest, second, third];
        if sender != newest {
            sessions.prefetch(sender);
            sessions.prefetch_outcomes(oldest);
        }
        engine.prefetch(command.and_then(|command| engine.prefetch_hint(command.session, command.body)));
    }
}
