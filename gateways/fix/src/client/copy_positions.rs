//! A drop copy's positions in its sources, derived from the annotations of its messages.

use crate::client::annotation::Annotation;
use recorder::encoding::{Decoder, Encoder};
use std::collections::BTreeMap;

/// How far a drop copy session has copied each source. Empty for other sessions.
#[derive(Debug, Default)]
pub struct CopyPositions {
    by_source: BTreeMap<u32, u64>,
    /// 0 for none.
    newest_session: u32,
}

impl CopyPositions {
    /// Returns true if the session has never been a drop copy.
    pub fn is_empty(&self) -> bool {
        self.newest_session == 0 && self.by_source.is_empty()
    }

    /// Returns the source's event number up to which copying is complete.
    pub fn position(&self, source: u32) -> Option<u64> {
        self.by_source.get(&source).copied()
    }

    /// Returns the newest FIX session that the drop copy knows of. Ids ascend, so a source with a higher id was created
    /// later and is copied from its first event.
    pub fn newest_session(&self) -> Option<u32> {
        (self.newest_session > 0).then_some(self.newest_session)
    }

    /// Returns the first event of a session that the drop copy may still need.
    pub fn first_needed(&self, session: u32) -> Option<u64> {
        let may_be_source = self.newest_session().is_some_and(|newest| session > newest);
        self.position(session).map(|event| event.saturating_add(1)).or(may_be_source.then_some(1))
    }

    pub(crate) fn apply(&mut self, annotation: Annotation) {
        match annotation {
            Annotation::DropCopy { session, event } => _ = self.by_source.insert(session, event),
            Annotation::NewestSession(session) => self.newest_session = session,
            _ => {}
        }
    }

    pub(crate) fn write(&self, out: &mut Encoder) {
        out.unsigned(self.newest_session);
        out.count(self.by_source.len());
        for (&source, &event) in &self.by_source {
            out.unsigned(source);
            out.unsigned(event);
        }
    }

    pub(crate) fn read(input: &mut Decoder) -> Option<Self> {
        let newest_session = input.unsigned()?;
        let positions: Vec<(u32, u64)> = input.list(|input| Some((input.unsigned()?, input.unsigned()?)))?;
        Some(Self { by_source: positions.into_iter().collect(), newest_session })
    }
}
