//! Admission: decides which commands and logons may enter the log.

pub mod claim_fields;
pub mod credentials;
pub mod in_flight;
pub mod intake;
