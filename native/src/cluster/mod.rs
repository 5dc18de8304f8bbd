//! C ABI of a cluster member.

mod member;
mod reports;
