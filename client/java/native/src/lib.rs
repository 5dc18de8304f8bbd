//! The native methods of the Java client, on the Rust client.
//!
//! The hot paths exchange rows in direct buffers. All else crosses as byte arrays, in the format of [`wire`]. A Java
//! object holds the address of its native half, which is freed only once that object is unreachable. Its native methods
//! are instance methods, so the JVM keeps it reachable while they run.

// The JVM is the only caller, and the paragraph above states the contract of the addresses once.
#![allow(clippy::missing_safety_doc)]

mod call_steps;
mod calls;
mod command;
mod config;
mod driver;
mod exclusive;
mod failure;
mod jni;
mod lanes;
mod layout;
mod message;
mod reading;
mod receiver;
mod sending;
mod session;
mod subscription;
mod undelivered;
mod wire;
