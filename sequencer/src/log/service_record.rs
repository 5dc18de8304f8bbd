//! Service records: what the log keeps about a service besides its outputs. Each is the payload of a probe, so no
//! reader of an earlier release sees it.

use crate::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader};
use crate::log::publish::check_topic;
use crate::session::names::{SessionName, is_text};
use crate::session::users::UserName;
use messages::boolean::Boolean;
use messages::service_action::ServiceAction;
use messages::{
    ReadBuf, SBE_SCHEMA_ID, SBE_SCHEMA_VERSION, manage_service_codec, service_failure_codec, service_mark_codec,
    service_settled_codec, service_started_codec, service_state_codec,
};

/// Identifies one call of a service's callback: the seq of its input, and a digest that tells the calls apart.
pub type Callback = (u64, u64);

/// The inputs whose outputs are all in the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Settled {
    /// The last of those inputs.
    pub seq: u64,
    /// The service's state has not changed after this seq.
    pub last_input: u64,
    /// True if the holder executes no later input.
    pub hands_over: bool,
    /// True if copies have rebuilt a set, which one of an earlier release does not.
    pub has_sets: bool,
}

/// A copy's announcement that it is the holder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Started<'a> {
    /// The version of its code.
    pub version: u32,
    /// A new version handles the inputs after this seq.
    pub seq: u64,
    /// The number of outputs that the copy has verified.
    pub outputs: u64,
    /// The first seq that the service reads.
    pub from_seq: u64,
    /// The copy's host and process.
    pub holder: SessionName,
    /// The topics whose replies it reserves.
    pub reserved: Vec<&'a str>,
}

/// A request about a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Manage {
    /// The request.
    pub action: ServiceAction,
    /// The service's user.
    pub user: UserName,
    /// The service's first name.
    pub name: SessionName,
    /// For `Rename`.
    pub new_name: SessionName,
    /// For `HandOver`.
    pub version: u32,
    /// For `Skip`.
    pub callback: Callback,
}

/// A decoded record. Fields that only copies read are left out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ServiceRecord<'a> {
    /// `ServiceStarted`.
    Started(Started<'a>),
    /// `ServiceSettled`.
    Settled(Settled),
    /// `ServiceMark`.
    Mark,
    /// `ServiceState`.
    State {
        /// The seq of the snapshot.
        seq: u64,
        /// The bytes in earlier parts.
        offset: u64,
        /// The bytes in this part.
        bytes: u64,
        /// True if no part follows.
        is_last: bool,
    },
    /// `ServiceFailure`, with the error's text.
    Failure(Callback, &'a str),
    /// `ManageService`.
    Manage(Manage),
}

impl<'a> ServiceRecord<'a> {
    /// Decodes a probe's payload, unless it is invalid.
    pub fn read(payload: &'a [u8]) -> Option<Self> {
        let header = MessageHeader::read(payload).filter(|_| payload[4..6] == SBE_SCHEMA_ID.to_le_bytes())?;
        let (root, rest) = payload.split_at_checked(MESSAGE_HEADER_BYTES + usize::from(header.block_length))?;
        macro_rules! fields {
            ($codec:ident::$decoder:ident) => {
                (header.block_length >= $codec::SBE_BLOCK_LENGTH).then(|| {
                    $codec::$decoder::default().wrap(ReadBuf::new(root), MESSAGE_HEADER_BYTES, 0, SBE_SCHEMA_VERSION)
                })?
            };
        }
        match header.template {
            service_started_codec::SBE_TEMPLATE_ID => {
                let fields = fields!(service_started_codec::ServiceStartedDecoder);
                let reserved: Vec<_> = str::from_utf8(rest).ok()?.split_terminator('\0').collect();
                let (version, from_seq, holder) = (fields.logic_version(), fields.from_seq(), fields.holder());
                let is_valid = version > 0 && is_text(&holder) && reserved.iter().all(|it| check_topic(it).is_ok());
                let (seq, outputs) = (fields.seq(), fields.outputs());
                is_valid.then_some(Self::Started(Started { version, seq, outputs, from_seq, holder, reserved }))
            }
            service_settled_codec::SBE_TEMPLATE_ID => {
                let fields = fields!(service_settled_codec::ServiceSettledDecoder);
                let [hands_over, has_sets] = [fields.hands_over(), fields.has_sets()].map(|it| it == Boolean::True);
                Some(Self::Settled(Settled {
                    seq: fields.seq(),
                    last_input: fields.last_input(),
                    hands_over,
                    has_sets,
                }))
            }
            service_mark_codec::SBE_TEMPLATE_ID => Some(Self::Mark),
            service_state_codec::SBE_TEMPLATE_ID => {
                let fields = fields!(service_state_codec::ServiceStateDecoder);
                let (bytes, is_last) = (rest.len() as u64, fields.bytes_left() == 0);
                Some(Self::State { seq: fields.seq(), offset: fields.bytes_before(), bytes, is_last })
            }
            service_failure_codec::SBE_TEMPLATE_ID => {
                let fields = fields!(service_failure_codec::ServiceFailureDecoder);
                Some(Self::Failure((fields.seq(), fields.callback()), str::from_utf8(rest).ok()?))
            }
            manage_service_codec::SBE_TEMPLATE_ID => {
                let fields = fields!(manage_service_codec::ManageServiceDecoder);
                let (action, user, name, new_name) = (fields.action(), fields.user(), fields.name(), fields.new_name());
                let (version, callback) = (fields.logic_version(), (fields.seq(), fields.callback()));
                let is_valid = action != ServiceAction::NullVal && name[0] != 0 && is_text(&name) && is_text(&new_name);
                is_valid.then_some(Self::Manage(Manage { action, user, name, new_name, version, callback }))
            }
            _ => None,
        }
    }

    /// Returns true if a probe's payload is a request about a service of this user.
    #[inline]
    pub fn manages(payload: &[u8], user: &UserName) -> bool {
        MessageHeader::read(payload).is_some_and(|header| header.template == manage_service_codec::SBE_TEMPLATE_ID)
            && matches!(ServiceRecord::read(payload), Some(ServiceRecord::Manage(request)) if request.user == *user)
    }

    /// Returns true if a probe's payload is a part of a snapshot.
    #[inline]
    pub fn is_state(payload: &[u8]) -> bool {
        MessageHeader::read(payload).is_some_and(|header| header.template == service_state_codec::SBE_TEMPLATE_ID)
    }
}
