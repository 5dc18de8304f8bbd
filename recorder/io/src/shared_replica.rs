//! A replica that one thread advances while others read it.

use crate::forked::{IN_PLACE_ENTRIES_MAX, Job};
use sequencer::replica::Replica;
use sequencer_io::error::{Code, Error};
use sequencer_io::lock::lock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard};

/// A replica behind a lock.
pub struct SharedReplica {
    /// `None` once the replica is closed, a node has taken it, or a block has failed.
    pub slot: Mutex<Option<Box<Replica>>>,
    is_live: AtomicBool,
}

impl SharedReplica {
    /// Shares a replica, which is not live yet.
    pub fn new(replica: Replica) -> Self {
        Self { slot: Mutex::new(Some(Box::new(replica))), is_live: AtomicBool::default() }
    }

    /// Locks the slot.
    pub fn lock(&self) -> MutexGuard<'_, Option<Box<Replica>>> {
        lock(&self.slot)
    }

    /// Returns true once a follower executes blocks as they arrive, so that no large read may delay it.
    pub fn is_live(&self) -> bool {
        self.is_live.load(Ordering::Relaxed)
    }

    pub(crate) fn set_live(&self) {
        self.is_live.store(true, Ordering::Relaxed);
    }

    /// Starts a job that reads about this many orders or other entries. The caller holds the lock.
    pub fn job(&self, entries: usize, write: impl Fn(&mut Vec<u8>)) -> Job {
        Job::start(self.is_live() && entries > IN_PLACE_ENTRIES_MAX, || {
            let mut bytes = Vec::new();
            write(&mut bytes);
            vec![bytes]
        })
    }
}

/// Returns the error for a replica whose slot is empty.
pub fn closed() -> Error {
    Error::new(Code::Closed, "this replica is closed, or belongs to a node; create a new one")
}
