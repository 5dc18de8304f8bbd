//! Announces upcoming commands to the engine, so that it can prefetch for large books and many wallets.

use crate::log::block::Frames;
use engine::{Engine, LOOKAHEAD};

/// Cursor that runs `LOOKAHEAD` frames ahead of execution.
pub(crate) struct FramePrefetcher<'a> {
    upcoming: Frames<'a>,
}

impl<'a> FramePrefetcher<'a> {
    /// Announces the first frames to the engine. Returns `None` if it would not benefit.
    #[inline]
    pub fn new(frames: &'a [u8], engine: &mut Engine) -> Option<Self> {
        let mut prefetcher = engine.should_prefetch().then_some(Self { upcoming: Frames { rest: frames } })?;
        for _ in 0..LOOKAHEAD {
            if prefetcher.upcoming.rest.is_empty() {
                break;
            }
            prefetcher.step(engine);
        }
        Some(prefetcher)
    }

    /// Announces one more frame. Call it before executing each frame.
    #[inline(never)]
    pub fn step(&mut self, engine: &mut Engine) {
        let frame = self.upcoming.next().and_then(Result::ok);
        let command = frame.map(|frame| frame.command).filter(|command| command.session != 0 && command.number != 0);
        engine.prefetch(command.and_then(|command| engine.prefetch_hint(command.session, command.body)));
    }
}
