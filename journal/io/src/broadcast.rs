//! A ring in shared memory with one writer and any number of readers, found from a directory alone.
//!
//! It caches the newest entries of the log in that directory. Readers map it read-only, so the writer neither knows of
//! them nor waits for them. A reader checks after each copy that the writer has not lapped it, as in a seqlock, and
//! reads what it has missed from the directory's files.

mod access;
mod announcement;
mod memory;
mod notifier;

use access::Access;
use announcement::Announcement;
use memory::Memory;
pub use notifier::Notifier;
use sequencer::limits::{BLOCK_BODY_BYTES_MAX, BLOCK_HEADER_BYTES};
use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::atomic::Ordering::{Acquire, Relaxed, Release, SeqCst};
use std::sync::atomic::{AtomicBool, fence};
use std::time::{Duration, Instant};

/// Capacity of a journal's ring: four of the largest blocks, or about 16,000 single orders.
pub const JOURNAL_CAPACITY_BYTES: usize = 4 * (BLOCK_HEADER_BYTES + BLOCK_BODY_BYTES_MAX);
/// The layout's version. A reader ignores a ring with any other.
const MAGIC: u64 = u64::from_le_bytes(*b"srtmbc 1");
/// The length of a message that the ring does not hold.
const SKIPPED: u64 = u64::MAX;
/// Interval at which an active ring follows a `chmod` or `chgrp` of its directory.
const ACCESS_INTERVAL: Duration = Duration::from_secs(1);
/// Interval at which an interrupt is repeated for a thread that was about to wait.
const INTERRUPT_INTERVAL: Duration = Duration::from_micros(50);

/// The writer of a directory's ring. Dropping it closes the ring.
pub struct Transmitter {
    memory: Memory,
    directory: File,
    access: Access,
    access_checked: Instant,
    /// The creating process. A forked child must not close its parent's ring.
    pid: u32,
    count: u64,
    position: u64,
    last_key: u64,
}

impl Transmitter {
    /// Creates a ring for the messages after `last_key`. It supersedes any other ring of `folder`.
    pub fn create(folder: &Path, capacity_bytes: usize, last_key: u64) -> io::Result<Self> {
        let (directory, access) = (File::open(folder)?, Access::of(folder)?);
        let memory = Memory::create(capacity_bytes)?;
        memory.share_with(access.readers());
        let (announcement, header) = (Announcement::next(&directory, memory.id())?, memory.header());
        for (field, value) in header.identity.iter().zip(identity(&directory, announcement)?) {
            field.store(value, Relaxed);
        }
        header.last_key.store(last_key, Release);
        announcement.publish(&directory)?;
        let (access_checked, pid) = (Instant::now(), std::process::id());
        Ok(Self { memory, directory, access, access_checked, pid, count: 0, position: 0, last_key })
    }

    /// Appends the concatenated `parts` as one message, unless its key does not rise. Readers miss a message that is
    /// larger than half the capacity.
    pub fn transmit(&mut self, key: u64, parts: &[&[u8]]) {
        let length: usize = parts.iter().map(|part| part.len()).sum();
        if key <= self.last_key || length > self.memory.capacity_bytes() / 2 {
            return self.skip(key);
        }
        let start = self.position;
        self.memory.header().claimed.store(start + length as u64, Relaxed);
        fence(Release);
        for part in parts {
            self.memory.write(self.position, part);
            self.position += part.len() as u64;
        }
        self.commit(key, start, length as u64);
    }

    /// Sends readers to the files for the keys after the last message, through `key`.
    pub fn skip(&mut self, key: u64) {
        if key > self.last_key {
            fence(Release);
            self.commit(key, self.position, SKIPPED);
        }
    }

    fn commit(&mut self, key: u64, position: u64, length: u64) {
        let (header, slot) = (self.memory.header(), self.memory.slot(self.count));
        slot.previous_key.store(self.last_key, Relaxed);
        slot.key.store(key, Relaxed);
        slot.position.store(position, Relaxed);
        slot.length.store(length, Relaxed);
        (self.count, self.last_key) = (self.count + 1, key);
        header.count.store(self.count, Release);
        header.last_key.store(key, Release);
    }

    /// Returns the newest key.
    pub fn last_key(&self) -> u64 {
        self.last_key
    }

    /// Wakes all waiting readers.
    pub fn wake(&mut self) {
        self.memory.header().wakes.fetch_add(1, Release);
        self.memory.wake();
        if self.access_checked.elapsed() >= ACCESS_INTERVAL {
            self.access_checked = Instant::now();
            self.memory.share_with(self.access.readers());
        }
    }
}

impl Drop for Transmitter {
    fn drop(&mut self) {
        if self.pid == std::process::id() {
            Announcement::withdraw(&self.directory);
            self.memory.header().is_closed.store(1, Release);
            self.wake();
        }
    }
}

/// The result of [`Receiver::receive`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Received {
    /// The message with this key was copied.
    Message(u64),
    /// The message has not been transmitted yet.
    NotYet,
    /// Only the files have the message: it was overwritten, skipped or too large, or precedes the ring.
    Missed,
    /// The writer has ended before this message. Its successor has another ring.
    Closed,
}

/// A reader of a directory's ring.
pub struct Receiver {
    memory: Memory,
    directory: File,
    announcement: Announcement,
    is_abandoned: AtomicBool,
    is_waiting: AtomicBool,
    is_interrupted: AtomicBool,
}

impl Receiver {
    /// Opens the ring of `folder`. Returns `None` unless a running writer has one that this process may read.
    pub fn open(folder: &Path) -> Option<Self> {
        let directory = File::open(folder).ok()?;
        let announcement = Announcement::newest(&directory).ok()??;
        let access = Access::of(folder).ok()?;
        let memory = Memory::open(announcement.memory_id(), |creator| access.may_write(creator))?;
        // In another IPC namespace the same id names other memory.
        let is_announced = memory.header().identity.each_ref().map(|field| field.load(Relaxed))
            == identity(&directory, announcement).ok()?;
        let (is_abandoned, is_waiting, is_interrupted) = Default::default();
        is_announced.then_some(Self { memory, directory, announcement, is_abandoned, is_waiting, is_interrupted })
    }

    /// Replaces `message` with the first message whose key is at least `from_key`. After any other result its contents
    /// are unspecified.
    pub fn receive(&self, from_key: u64, message: &mut Vec<u8>) -> Received {
        let is_closed = self.is_closed();
        if self.last_key() < from_key {
            return if is_closed { Received::Closed } else { Received::NotYet };
        }
        let (header, capacity) = (self.memory.header(), self.memory.capacity_bytes() as u64);
        let Some(number) = self.find(from_key) else { return Received::Missed };
        let slot = self.memory.slot(number);
        let [previous_key, key, position, length] =
            [&slot.previous_key, &slot.key, &slot.position, &slot.length].map(|field| field.load(Relaxed));
        if previous_key >= from_key || key < from_key || length > capacity {
            return Received::Missed;
        }
        self.memory.read(position, length as usize, message);
        fence(Acquire);
        let is_intact = header.claimed.load(Relaxed).wrapping_sub(position) <= capacity
            && header.count.load(Relaxed).wrapping_sub(number) < self.memory.slot_count();
        if is_intact { Received::Message(key) } else { Received::Missed }
    }

    /// Returns the number of the first message with at least this key. A concurrent write can make it wrong.
    fn find(&self, key: u64) -> Option<u64> {
        let count = self.memory.header().count.load(Relaxed);
        fence(Acquire);
        let (mut low, mut high) = (count.saturating_sub(self.memory.slot_count() - 1), count.checked_sub(1)?);
        if self.memory.slot(high).previous_key.load(Relaxed) < key {
            return Some(high);
        }
        while low < high {
            let middle = low.midpoint(high);
            if self.memory.slot(middle).key.load(Relaxed) < key {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        Some(low)
    }

    /// Returns the newest key.
    pub fn last_key(&self) -> u64 {
        // Only relaxed loads are defined on read-only memory, hence the fences throughout.
        let key = self.memory.header().last_key.load(Relaxed);
        fence(Acquire);
        key
    }

    fn is_closed(&self) -> bool {
        let is_closed = self.memory.header().is_closed.load(Relaxed) != 0 || self.is_abandoned.load(Relaxed);
        fence(Acquire);
        is_closed
    }

    /// Waits until the result for `from_key` is other than [`Received::NotYet`], or for the timeout, an interrupt or a
    /// signal. A wait that ends without a message checks if the writer was killed. One thread at a time may wait.
    pub fn wait(&self, from_key: u64, timeout: Duration) {
        let start = Instant::now();
        self.is_waiting.store(true, SeqCst);
        loop {
            let wakes = self.memory.header().wakes.load(Relaxed);
            fence(Acquire);
            let is_over = self.is_interrupted.swap(false, SeqCst) || self.last_key() >= from_key || self.is_closed();
            let remaining = timeout.saturating_sub(start.elapsed());
            if is_over || remaining.is_zero() || !self.memory.wait(wakes, remaining) {
                break;
            }
        }
        self.is_waiting.store(false, SeqCst);
        if self.last_key() < from_key {
            self.has_writer_ended();
        }
    }

    /// Returns true if the writer has closed the ring or was killed. Costs a system call.
    pub fn has_writer_ended(&self) -> bool {
        if Announcement::newest(&self.directory).ok() != Some(Some(self.announcement)) {
            self.is_abandoned.store(true, Relaxed);
        }
        self.is_closed()
    }

    /// Ends another thread's [`Receiver::wait`], or else the next one.
    pub fn interrupt(&self) {
        self.is_interrupted.store(true, SeqCst);
        // A reader cannot change the futex word, so a wake-up just before the wait would be lost.
        while self.is_waiting.load(SeqCst) && self.is_interrupted.load(SeqCst) {
            self.memory.wake();
            std::thread::sleep(INTERRUPT_INTERVAL);
        }
    }
}

fn identity(directory: &File, announcement: Announcement) -> io::Result<[u64; 4]> {
    let metadata = directory.metadata()?;
    Ok([MAGIC, metadata.dev(), metadata.ino(), announcement.0 as u64])
}
