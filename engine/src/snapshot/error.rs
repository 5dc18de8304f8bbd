//! Errors from loading a snapshot.

use std::error::Error;
use std::fmt;

/// A defect in a snapshot, with its location.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SnapshotError {
    /// Section name; zeros outside any section.
    pub section: [u8; 4],
    /// Byte offset from the start of the snapshot.
    pub offset: usize,
    /// Kind of defect.
    pub fault: SnapshotFault,
}

/// The kind of a [`SnapshotError`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SnapshotFault {
    /// Wrong magic bytes. Holds the actual bytes, or zeros if there are fewer than eight.
    Magic([u8; 8]),
    /// Unsupported format version.
    Version(u32),
    /// The data is shorter or longer than declared.
    Length,
    /// A section's checksum does not match.
    Checksum,
    /// A section is not the expected one.
    Section,
    /// An invalid value, with a description.
    Value(&'static str),
}

impl fmt::Display for SnapshotError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.fault {
            SnapshotFault::Magic(found) => {
                write!(f, "not a snapshot of the expected kind")?;
                match &found {
                    b"SRTMREPL" => write!(f, "; it is a replica snapshot, for `seriatim journal state --from`"),
                    b"SRTMENGN" => write!(f, "; it is an engine snapshot, for `Engine.load`"),
                    _ => Ok(()),
                }
            }
            SnapshotFault::Version(version) => {
                write!(f, "the snapshot has format version {version}, which this release does not support")
            }
            fault => {
                write!(f, "at byte {} of the snapshot", self.offset)?;
                if self.section != [0; 4] {
                    write!(f, ", section {:?}", String::from_utf8_lossy(&self.section))?;
                }
                match fault {
                    SnapshotFault::Value(message) => write!(f, ": {message}"),
                    SnapshotFault::Checksum => write!(f, ": the checksum does not match"),
                    SnapshotFault::Section => write!(f, ": unexpected section"),
                    _ => write!(f, ": the snapshot is truncated or has trailing bytes"),
                }
            }
        }
    }
}

impl Error for SnapshotError {}
