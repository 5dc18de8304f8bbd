//! Executes the `Publish` command. A message changes no state: subscribers receive those that are acknowledged.

use crate::log::frame::CommandFrame;
use crate::log::publish::Publish;
use engine::event::{Administered, Event, RejectReason, Rejected};
use messages::publish_codec;
use messages::roles::Roles;

/// Returns the response to a `Publish` from a session with these roles.
#[inline]
pub(crate) fn execute(command: &CommandFrame, roles: Roles) -> Event {
    let (session, template) = (command.session, publish_codec::SBE_TEMPLATE_ID);
    let reason = match Publish::read(command.body) {
        _ if !roles.get_publish() => RejectReason::NotAllowed,
        None => RejectReason::Malformed,
        Some(_) => return Event::Administered(Administered { template, id: session, session }),
    };
    Event::Rejected(Rejected { cl_ord_id: 0, session, template, reason })
}
