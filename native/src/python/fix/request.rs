//! The event loops' requests, as classes that Python can match on.

use crate::python::client::link::{AddressFields, address_fields};
use fix_io::conductor::{ClientId, ConductorRequest};
use pyo3::prelude::*;

/// A [`ConductorRequest`] with Python's types.
#[pyclass(frozen, module = "seriatim._core.fix")]
pub enum Request {
    VenueAddresses { fields: AddressFields },
    VenueConnected { connection: u64 },
    VenueLost {},
    VenueUnreachable { reason: String },
    Admit { client: ClientId, logon: Vec<u8>, address: String },
    AdmitSubscriber { client: ClientId, logon: Vec<u8>, address: String },
    Events { client: ClientId, session: u32, first: u64, last: u64 },
    Checkpoint { client: ClientId, session: u32, event: u64 },
    Instruments {},
    LogLines { lines: Vec<u8> },
    SessionOpen { client: ClientId, session: u32, is_accepted: bool },
    Renumbered { error: Option<String> },
    Closed { client: ClientId, reason: String, unauthenticated: Option<String> },
}

impl From<ConductorRequest> for Request {
    fn from(request: ConductorRequest) -> Self {
        use ConductorRequest::*;
        match request {
            VenueAddresses(addresses) => Self::VenueAddresses { fields: address_fields(*addresses) },
            VenueConnected { connection } => Self::VenueConnected { connection },
            VenueLost => Self::VenueLost {},
            VenueUnreachable(error) => Self::VenueUnreachable { reason: error.to_string() },
            Admit { client, logon, address } => Self::Admit { client, logon, address: address.to_string() },
            AdmitSubscriber { client, logon, address } => {
                Self::AdmitSubscriber { client, logon, address: address.to_string() }
            }
            Events { client, session, first, last } => Self::Events { client, session, first, last },
            Checkpoint { client, session, event } => Self::Checkpoint { client, session, event },
            Instruments => Self::Instruments {},
            LogLines(lines) => Self::LogLines { lines },
            SessionOpen { client, session, is_accepted } => Self::SessionOpen { client, session, is_accepted },
            Renumbered { error } => Self::Renumbered { error: error.map(String::from) },
            Closed { client, reason, unauthenticated } => {
                let unauthenticated = unauthenticated.map(|address| address.to_string());
                Self::Closed { client, reason: reason.into(), unauthenticated }
            }
        }
    }
}
