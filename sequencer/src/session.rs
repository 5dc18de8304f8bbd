//! Replicated session state: what every reader of the log knows about sessions and their users.

pub mod drop_copies;
pub(crate) mod expired_owners;
pub mod gateway_numbers;
pub mod idempotency;
pub mod names;
pub mod outcome;
pub mod position_digest;
pub mod table;
pub mod tenants;
pub mod topic_grants;
pub mod users;
