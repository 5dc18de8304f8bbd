//! The messages for the errors that stop a member.

use cluster::error::MemberError;
use journal::recovery::Damage;
use sequencer::replica::Replica;
use sequencer_io::error::{Code, Error};

const KEEP_STOPPED: &str = "This member's vote could lose committed commands, so keep it stopped, and replace it \
    with `seriatim cluster join` in a new directory";

/// Describes the failure of a duty cycle.
pub fn member_error(error: MemberError, replica: Option<&Replica>) -> Error {
    match error {
        MemberError::Behind { leader, index } => {
            Error::new(Code::MemberUnfit, format!("member {leader} no longer has block {index} in memory"))
        }
        MemberError::LostBlocks { acknowledged, last_index } => {
            let problem =
                format!("this member acknowledged block {acknowledged}, but its journal ends at {last_index}");
            Error::new(Code::MemberUnfit, format!("{problem}: it was wiped or restored from a copy. {KEEP_STOPPED}"))
        }
        MemberError::Wiped { witness } => {
            let problem = format!("member {witness} has seen this member before, but this member's journal is new");
            Error::new(Code::MemberUnfit, format!("{problem}: it was wiped or restored from a copy. {KEEP_STOPPED}"))
        }
        MemberError::ForeignHistory { index } => {
            let problem =
                format!("the leader's block {index} does not continue this journal, which has another history");
            Error::new(Code::MemberUnfit, format!("{problem}. {KEEP_STOPPED}"))
        }
        MemberError::Forked { index, witnesses } => {
            let problem = format!(
                "this member's log has forked: its committed blocks through {index} differ from those of {}. Keep its \
                 journal, which may hold acknowledged commands that the cluster lacks",
                cluster::problem::names(witnesses)
            );
            Error::new(Code::MemberUnfit, format!("{problem}. {KEEP_STOPPED}"))
        }
        MemberError::Diverged { agreed_seq, seq } => {
            let text = format!(
                "this member's state hash differs from the majority's at seq {seq}; it last agreed at seq {agreed_seq}. \
                 Its journal is unchanged: replay it on another machine with `seriatim journal state`, and check this \
                 machine's memory and release"
            );
            Error { seq, ..Error::new(Code::MemberDiverged, text) }
        }
        MemberError::NewerLogic { logic_version } => Error::new(
            Code::InvalidArgument,
            format!(
                "the cluster has been upgraded to logic version {logic_version}; start this member without --logic-version"
            ),
        ),
        MemberError::Block { error, .. } => Error::bad_block(replica.expect("a follower has a replica"), error),
        MemberError::Node(error) => error.into(),
    }
}

/// Describes a damaged write-ahead log.
pub fn damage_error(damage: Damage) -> Error {
    Error::new(Code::MemberUnfit, format!("this member's write-ahead log is damaged: {damage}. {KEEP_STOPPED}"))
}

/// Describes a failed read or write of the write-ahead log.
pub fn wal_error(error: std::io::Error) -> Error {
    let text = format!("cannot use the write-ahead log: {error}. Check the disk, then restart this member");
    Error::new(Code::WalFailed, text)
}
