//! Rebuilds one session's events from the rows of the event log, which name both parties of a trade.

use engine::Recipient;
use engine::rows::EventRow;

/// Record of a command whose events all belong to other sessions, so that no row holds its command number. The sender's
/// response was the frame's last event, or an event in which the sender is the maker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(C)]
pub struct IndirectResponse {
    /// Sequence number of the command.
    pub seq: u64,
    /// Command number.
    pub number: u64,
    /// The sending session.
    pub session: u32,
    /// Zero.
    pub reserved: u32,
}

/// Passes the events of `rows` to `emit` in order, as `session` received them. `rows` must hold complete frames, and
/// `indirect_responses` must be sorted by seq. No `EventFlags` are set, not even `Last`: a client gets a command's
/// response again by resending the command.
pub fn session_events(
    rows: &[EventRow],
    indirect_responses: &[IndirectResponse],
    session: u32,
    mut emit: impl FnMut(EventRow),
) {
    for frame in rows.chunk_by(|previous, next| previous.seq == next.seq) {
        let own_number = frame.iter().find(|row| row.number != 0 && row.session == session).map(|row| row.number);
        let indirect = || {
            indirect_responses
                .binary_search_by_key(&frame[0].seq, |command| command.seq)
                .ok()
                .map(|index| indirect_responses[index])
        };
        let indirect =
            if own_number.is_some() { None } else { indirect().filter(|command| command.session == session) };
        let number = own_number.or(indirect.map(|command| command.number)).unwrap_or(0);
        let mut is_emitted = false;
        for row in frame {
            if row.is_two_sided() && row.contra_session == session {
                let number = if row.session == session { 0 } else { number };
                emit(EventRow { session, number, ..row.for_recipient(Recipient::Maker) });
                is_emitted = true;
            }
            if row.session == session {
                emit(EventRow { session, ..row.for_recipient(Recipient::Owner) });
                is_emitted = true;
            }
        }
        if let (Some(_), false, [.., last]) = (indirect, is_emitted, frame) {
            emit(EventRow { session, number, ..last.for_recipient(Recipient::Owner) });
        }
    }
}
