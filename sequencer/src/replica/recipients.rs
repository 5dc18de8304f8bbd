//! The delivery order of a frame's events. Each delivery takes the next event number of the receiving session.

use engine::Recipient;
use engine::event::Event;

/// Calls `deliver` with the session, event index and side of each delivery. A trade goes to its maker first. `sender`
/// is the session whose command caused the events, or 0; if no event belongs to the sender, the sender gets the last
/// event as the response.
#[inline(always)]
pub fn for_each_recipient(events: &[Event], sender: u32, mut deliver: impl FnMut(u32, usize, Recipient)) {
    let mut has_response = sender == 0;
    let mut visit = |session: u32, index: usize, recipient: Recipient| {
        has_response |= session == sender;
        if session != 0 {
            deliver(session, index, recipient);
        }
    };
    for (index, event) in events.iter().enumerate() {
        if let Some(maker) = event.maker_session() {
            visit(maker, index, Recipient::Maker);
        }
        visit(event.session(), index, Recipient::Owner);
    }
    if let (false, Some(last)) = (has_response, events.len().checked_sub(1)) {
        deliver(sender, last, Recipient::Owner);
    }
}
