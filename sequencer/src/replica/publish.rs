//! Executes the `Publish` command. A message only counts towards its session's rate: subscribers receive those that are
//! acknowledged.

use crate::log::frame::CommandFrame;
use crate::log::publish::Publish;
use engine::Engine;
use engine::event::{Administered, Event, RejectReason, Rejected};
use messages::publish_codec;
use messages::roles::Roles;

/// Emits the response to a `Publish` from a session with these roles.
#[inline]
pub(crate) fn execute(engine: &mut Engine, command: &CommandFrame, roles: Roles, events: &mut Vec<Event>) {
    let (session, template) = (command.session, publish_codec::SBE_TEMPLATE_ID);
    let result = match Publish::read(command.body) {
        _ if !roles.get_publish() => Err(RejectReason::NotAllowed),
        None => Err(RejectReason::Malformed),
        Some(message) if message.is_probe() => Ok(()), // a service's timers must not use up its rate
        Some(_) => engine.admit_message(session),
    };
    let event = match result {
        Ok(()) => Event::Administered(Administered { template, id: session, session }),
        Err(reason) => Event::Rejected(Rejected { cl_ord_id: 0, session, template, reason }),
    };
    engine.emit(event, events);
}

/// Returns true if these events reject a message for one of the reasons.
pub(crate) fn is_rejected(events: &[Event], reasons: &[RejectReason]) -> bool {
    matches!(events, [Event::Rejected(it)] if it.template == publish_codec::SBE_TEMPLATE_ID && reasons.contains(&it.reason))
}
