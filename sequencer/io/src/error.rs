//! The error type of the I/O crates and of the C ABI: a code and a message.

use engine::snapshot::SnapshotError;
use sequencer::log::block::BlockError;
use sequencer::node::NodeError;
use sequencer::replica::Replica;
use std::ffi::CStr;

/// A negative error code. `common.h` lists all of them; those above -10 are Aeron's own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(i32)]
pub enum Code {
    /// The object was closed, by the caller or because the client has stopped.
    Closed = -4,
    /// An Aeron call failed.
    Aeron = -6,
    /// An argument is invalid.
    InvalidArgument = -10,
    /// A panic outside the execution of a command of the log.
    Panic = -11,
    /// An unknown id.
    NotFound = -12,
    /// A block of the journal cannot be applied.
    BadBlock = -20,
    /// A panic while a command of the log was executed.
    Poison = -21,
    /// A frame marked for skipping is not the intended one.
    SkipRefused = -22,
    /// The log uses a logic version that this engine does not know.
    UnknownLogic = -23,
    /// The bytes are not a snapshot, or the snapshot belongs to another journal.
    BadSnapshot = -24,
    /// The clock jumped.
    TimeJump = -30,
    /// The peer is gone.
    Disconnected = -31,
    /// The session has logged off.
    SessionClosed = -32,
    /// A member's journal lacks blocks that it has acknowledged, or has another history.
    MemberUnfit = -33,
    /// A member's state hash differs from the majority's.
    MemberDiverged = -34,
    /// A member's write-ahead log cannot be read or written.
    WalFailed = -35,
    /// The object belongs to the parent of this forked process.
    Forked = -40,
    /// Another call is polling this subscription.
    Busy = -41,
    /// A message does not fit into the empty batch.
    TooLong = -42,
    /// The driver unblocked a claim before it was committed.
    ClaimLost = -43,
}

/// An error for the caller of the C ABI.
#[derive(Clone, Debug)]
pub struct Error {
    /// The kind of error.
    pub code: Code,
    /// The human-readable description.
    pub message: String,
    /// Seq of the command concerned, or 0.
    pub seq: u64,
}

impl Error {
    /// Creates an error that concerns no particular command.
    pub fn new(code: Code, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), seq: 0 }
    }

    /// Creates the error for an engine panic on the command with this seq.
    fn poison(seq: u64, panic: &(dyn std::any::Any + Send)) -> Self {
        let message = format!(
            "the command with seq {seq} cannot be executed: {}. Report it; `seriatim journal skip {seq} JOURNAL` \
             lets the venue continue without it",
            panic_text(panic).replace('\n', " ")
        );
        Self { code: Code::Poison, message, seq }
    }

    /// Creates the error for a panic in a duty cycle or a replay. Only a command that was being executed is blamed,
    /// since skipping helps with nothing else.
    pub fn of_panic(replica: Option<&Replica>, panic: &(dyn std::any::Any + Send)) -> Self {
        match replica.and_then(Replica::unfinished_seq) {
            Some(seq) => Self::poison(seq, panic),
            None => {
                Self::new(Code::Panic, format!("internal error: {}. Report it, and start again", panic_text(panic)))
            }
        }
    }

    /// Creates the error for a block that `replica` cannot apply.
    pub fn bad_block(replica: &Replica, error: BlockError) -> Self {
        let (index, seq) = (replica.log_position().index + 1, replica.position().seq + 1);
        let (code, why) = match error {
            BlockError::NotABlock => (Code::BadBlock, "the bytes are not a block"),
            BlockError::Length => (Code::BadBlock, "its length does not match its header"),
            BlockError::Crc => (Code::BadBlock, "its checksum does not match"),
            BlockError::Index => (Code::BadBlock, "it has an unexpected index"),
            BlockError::Chain => (Code::BadBlock, "it does not follow the block before it"),
            BlockError::Frame => (Code::BadBlock, "one of its frames is invalid or out of sequence"),
            BlockError::Skip => (Code::SkipRefused, "an override skips this seq, but was created for another command"),
            BlockError::Logic => (
                Code::UnknownLogic,
                "from here on the journal follows rules that this release does not know; replay it with the release \
                 that wrote it, or a newer one",
            ),
        };
        Self { seq, ..Self::new(code, format!("block {index} cannot be applied from seq {seq} on: {why}")) }
    }

    /// Creates an error from Aeron's last error message on this thread.
    pub fn aeron(operation: &str) -> Self {
        // SAFETY: `aeron_errmsg` returns a NUL-terminated thread-local string.
        let text = unsafe { CStr::from_ptr(aeron_io::sys::aeron_errmsg()) }.to_string_lossy();
        Self::new(Code::Aeron, format!("{operation}: {text}"))
    }
}

/// Returns the message of a panic.
pub fn panic_text(panic: &(dyn std::any::Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().map(|text| (*text).to_owned());
    text.or_else(|| panic.downcast_ref::<String>().cloned()).unwrap_or_else(|| "panic without a message".to_owned())
}

impl From<SnapshotError> for Error {
    fn from(error: SnapshotError) -> Self {
        Self::new(Code::BadSnapshot, error.to_string())
    }
}

impl From<NodeError> for Error {
    fn from(cause: NodeError) -> Self {
        match cause {
            NodeError::TimeJump(jump) => {
                let seconds = (jump.to_ns - jump.from_ns) / 1_000_000_000;
                let text = format!(
                    "{seconds} s passed between two clock readings: the machine was suspended, or the process stopped. \
                 Nothing is lost; start the node again"
                );
                Self::new(Code::TimeJump, text)
            }
            NodeError::Frame(error) => {
                Self::new(Code::BadBlock, format!("a stamped frame cannot be executed: {error:?}"))
            }
            NodeError::Ingress(panic) => Self::new(Code::Panic, panic),
        }
    }
}
