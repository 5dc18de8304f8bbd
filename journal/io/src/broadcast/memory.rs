//! A ring's memory: a header, a slot per message, and the messages' bytes.
//!
//! It is a System V segment that is marked for removal at once. Linux still lets readers attach it, and frees it with
//! its last user. Unlike a file in `/dev/shm`, it cannot be left behind, truncated, or hit a full file system.

use super::access::Readers;
use std::sync::atomic::{AtomicU32, AtomicU64};
use std::time::Duration;
use std::{io, ptr};

/// Capacity per slot: about the size of a block with one order.
const BYTES_PER_SLOT: usize = 256;
/// The slot that is written next is unreadable, so a ring needs a second.
const SLOTS_MIN: usize = 2;

#[repr(C)]
pub struct Header {
    /// The layout's version, the directory's device and inode, and the announcement.
    pub identity: [AtomicU64; 4],
    /// Number of complete messages.
    pub count: AtomicU64,
    pub last_key: AtomicU64,
    /// End of the bytes that are written or being written, counting all laps.
    pub claimed: AtomicU64,
    /// The futex word, which counts the wake-ups.
    pub wakes: AtomicU32,
    pub is_closed: AtomicU32,
}

#[repr(C)]
pub struct Slot {
    pub previous_key: AtomicU64,
    pub key: AtomicU64,
    /// Start of the message, counting all laps.
    pub position: AtomicU64,
    pub length: AtomicU64,
}

/// An attached segment. Only its creator may write to it.
pub struct Memory {
    id: i32,
    start: *mut u8,
    slot_count: usize,
}

// SAFETY: the mapping belongs to the process, and lasts until the drop.
unsafe impl Send for Memory {}
// SAFETY: a shared reference only reaches atomics and copies bytes out.
unsafe impl Sync for Memory {}

impl Memory {
    pub fn create(capacity_bytes: usize) -> io::Result<Self> {
        let slot_count = capacity_bytes.div_ceil(BYTES_PER_SLOT).max(SLOTS_MIN);
        let size_bytes = size_of::<Header>() + slot_count * (size_of::<Slot>() + BYTES_PER_SLOT);
        // SAFETY: the call takes no pointer.
        let id = unsafe { libc::shmget(libc::IPC_PRIVATE, size_bytes, 0o600) };
        if id < 0 {
            return Err(io::Error::last_os_error());
        }
        let memory = Self::attach(id, 0, slot_count);
        // SAFETY: this command ignores the pointer.
        unsafe { libc::shmctl(id, libc::IPC_RMID, ptr::null_mut()) };
        memory
    }

    /// Attaches a segment read-only, if the user who created it `is_trusted`.
    pub fn open(id: i32, is_trusted: impl FnOnce(u32) -> bool) -> Option<Self> {
        // First, because the id of an attached segment is not reused.
        let mut memory = Self::attach(id, libc::SHM_RDONLY, 0).ok()?;
        let status = memory.status()?;
        memory.slot_count = status.shm_segsz.checked_sub(size_of::<Header>())? / (size_of::<Slot>() + BYTES_PER_SLOT);
        (memory.slot_count >= SLOTS_MIN && is_trusted(status.shm_perm.cuid)).then_some(memory)
    }

    fn attach(id: i32, flags: i32, slot_count: usize) -> io::Result<Self> {
        // SAFETY: the kernel chooses an unused address.
        let start = unsafe { libc::shmat(id, ptr::null(), flags) };
        if start as isize == -1 {
            return Err(io::Error::last_os_error());
        }
        Ok(Self { id, start: start.cast(), slot_count })
    }

    fn status(&self) -> Option<libc::shmid_ds> {
        // SAFETY: the structure holds only integers, and outlives the call that fills it.
        unsafe {
            let mut status = std::mem::zeroed();
            (libc::shmctl(self.id, libc::IPC_STAT, &raw mut status) == 0).then_some(status)
        }
    }

    /// Lets the owner and `readers` attach the segment, for reading only. The group's bits always apply to the
    /// creator's group too, so no other group can be admitted.
    pub fn share_with(&self, readers: Readers) {
        let Some(mut status) = self.status() else { return };
        status.shm_perm.mode = match readers {
            Readers::Everybody => 0o444,
            Readers::Group(group) if group == status.shm_perm.cgid => 0o440,
            Readers::Group(_) | Readers::Nobody => 0o400,
        };
        // SAFETY: `status` outlives the call.
        unsafe { libc::shmctl(self.id, libc::IPC_SET, &raw mut status) };
    }

    pub fn id(&self) -> i32 {
        self.id
    }

    pub fn slot_count(&self) -> u64 {
        self.slot_count as u64
    }

    pub fn capacity_bytes(&self) -> usize {
        self.slot_count * BYTES_PER_SLOT
    }

    pub fn header(&self) -> &Header {
        // SAFETY: the mapping is page-aligned and begins with a header, which is valid with any contents.
        unsafe { &*self.start.cast() }
    }

    /// Returns the slot of the message with this number.
    pub fn slot(&self, number: u64) -> &Slot {
        // SAFETY: `slot_count` slots follow the header, and are valid with any contents.
        unsafe { &*self.start.add(size_of::<Header>()).cast::<Slot>().add((number % self.slot_count()) as usize) }
    }

    /// Returns the address and length of a range's parts before and after the end of the ring.
    fn parts(&self, position: u64, length: usize) -> [(*mut u8, usize); 2] {
        assert!(length <= self.capacity_bytes());
        let bytes = self.start.wrapping_add(size_of::<Header>() + self.slot_count * size_of::<Slot>());
        let offset = (position % self.capacity_bytes() as u64) as usize;
        let first = length.min(self.capacity_bytes() - offset);
        [(bytes.wrapping_add(offset), first), (bytes, length - first)]
    }

    pub fn write(&mut self, position: u64, bytes: &[u8]) {
        let [(first, first_bytes), (second, second_bytes)] = self.parts(position, bytes.len());
        // SAFETY: both parts are within the mapping, and together as long as `bytes`.
        unsafe {
            ptr::copy_nonoverlapping(bytes.as_ptr(), first, first_bytes);
            ptr::copy_nonoverlapping(bytes.as_ptr().add(first_bytes), second, second_bytes);
        }
    }

    /// Replaces `bytes` with a range. The caller discards the copy if the writer has claimed that range meanwhile.
    pub fn read(&self, position: u64, length: usize, bytes: &mut Vec<u8>) {
        let [(first, first_bytes), (second, second_bytes)] = self.parts(position, length);
        bytes.clear();
        bytes.reserve(length);
        // SAFETY: both parts are within the mapping, and together fill the `length` reserved bytes.
        unsafe {
            ptr::copy_nonoverlapping(first, bytes.as_mut_ptr(), first_bytes);
            ptr::copy_nonoverlapping(second, bytes.as_mut_ptr().add(first_bytes), second_bytes);
            bytes.set_len(length);
        }
    }

    /// Waits while the futex word is `wakes`. Returns false after the timeout or a signal.
    pub fn wait(&self, wakes: u32, timeout: Duration) -> bool {
        let tv_sec = timeout.as_secs().try_into().unwrap_or(i64::MAX);
        let (word, timeout) =
            (self.header().wakes.as_ptr(), libc::timespec { tv_sec, tv_nsec: timeout.subsec_nanos().into() });
        // SAFETY: the kernel only reads the word and the timeout, which outlive the call.
        let result = unsafe { libc::syscall(libc::SYS_futex, word, libc::FUTEX_WAIT, wakes, &raw const timeout) };
        result == 0 || io::Error::last_os_error().kind() == io::ErrorKind::WouldBlock
    }

    /// Wakes the waiting threads of all processes.
    pub fn wake(&self) {
        // SAFETY: the kernel uses only the word's address.
        unsafe { libc::syscall(libc::SYS_futex, self.header().wakes.as_ptr(), libc::FUTEX_WAKE, i32::MAX) };
    }
}

impl Drop for Memory {
    fn drop(&mut self) {
        // SAFETY: `start` is attached, and no reference into the mapping outlives `self`.
        unsafe { libc::shmdt(self.start.cast()) };
    }
}
