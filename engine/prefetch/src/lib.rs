//! Safe wrappers for the processor's prefetch instructions, so that the other crates can forbid unsafe code.

/// The size of a cache line.
pub const LINE_BYTES: usize = 64;

/// Prefetches the cache line in which `value` begins. Never blocks, and does nothing on unsupported targets.
#[inline(always)]
pub fn prefetch<T>(value: &T) {
    #[cfg(all(target_arch = "x86_64", not(miri)))]
    // SAFETY: a prefetch modifies no register or memory and cannot fault, and every x86-64 processor has SSE.
    unsafe {
        std::arch::x86_64::_mm_prefetch::<{ std::arch::x86_64::_MM_HINT_T0 }>(std::ptr::from_ref(value).cast());
    }
    #[cfg(all(target_arch = "aarch64", not(miri)))]
    // SAFETY: `prfm` modifies no register, flag or memory and cannot fault.
    unsafe {
        std::arch::asm!("prfm pldl1keep, [{}]", in(reg) std::ptr::from_ref(value), options(nostack, readonly, preserves_flags));
    }
    let _ = value;
}

/// Like [`prefetch`], for a line that is about to be written: other cores' copies are invalidated.
#[inline(always)]
pub fn prefetch_to_write<T>(value: &T) {
    prefetch_address_to_write(std::ptr::from_ref(value).cast());
}

/// Like [`prefetch_to_write`], for every line of a value.
#[inline(always)]
pub fn prefetch_all<T>(value: &T) {
    let start = std::ptr::from_ref(value).cast::<u8>();
    let offsets = (0..size_of::<T>()).step_by(LINE_BYTES).chain(size_of::<T>().checked_sub(1));
    offsets.for_each(|offset| prefetch_address_to_write(start.wrapping_add(offset)));
}

/// Like [`prefetch_to_write`], for any address, valid or not.
#[inline(always)]
pub fn prefetch_address_to_write(address: *const u8) {
    #[cfg(all(target_arch = "x86_64", not(miri)))]
    // SAFETY: `prefetchw` modifies no register, flag or memory and does not fault on any address.
    unsafe {
        std::arch::asm!("prefetchw [{}]", in(reg) address.addr(), options(nostack, readonly, preserves_flags));
    }
    #[cfg(all(target_arch = "aarch64", not(miri)))]
    // SAFETY: `prfm` modifies no register, flag or memory and does not fault on any address.
    unsafe {
        std::arch::asm!("prfm pstl1keep, [{}]", in(reg) address.addr(), options(nostack, readonly, preserves_flags));
    }
    let _ = address;
}

/// Returns two adjacent cache lines to prefetch, about ten frames into `bytes`, or none if `bytes` is too short.
/// A frame spans about two lines.
#[inline(always)]
pub fn lines_ahead(bytes: &[u8]) -> impl Iterator<Item = &u8> {
    const AHEAD_BYTES: usize = 24 * LINE_BYTES;
    bytes.get(AHEAD_BYTES..=AHEAD_BYTES + LINE_BYTES).into_iter().flat_map(|lines| [&lines[0], &lines[LINE_BYTES]])
}
