//! Asking the processor for memory ahead of its use, which is the one thing that the cores want and safe Rust has no
//! word for.

/// The size of a cache line.
pub const LINE_BYTES: usize = 64;

/// Has the cache line brought in at which a value begins. Waits for nothing; where the processor or the compiler has no
/// such instruction, it does nothing.
#[inline(always)]
pub fn prefetch<T>(value: &T) {
    #[cfg(all(target_arch = "x86_64", not(miri)))]
    // SAFETY: it changes no register and no memory, and faults nowhere.
    unsafe {
        std::arch::x86_64::_mm_prefetch::<{ std::arch::x86_64::_MM_HINT_T0 }>(std::ptr::from_ref(value).cast());
    }
    #[cfg(all(target_arch = "aarch64", not(miri)))]
    // SAFETY: as above.
    unsafe {
        std::arch::asm!("prfm pldl1keep, [{}]", in(reg) std::ptr::from_ref(value), options(nostack, readonly, preserves_flags));
    }
    let _ = value;
}

/// As [`prefetch`], of a line that is about to be written: other cores give up their copies meanwhile.
#[inline(always)]
pub fn prefetch_to_write<T>(value: &T) {
    prefetch_address_to_write(std::ptr::from_ref(value).cast());
}

/// The same of a guess: any address will do.
#[inline(always)]
pub fn prefetch_address_to_write(address: *const u8) {
    #[cfg(all(target_arch = "x86_64", not(miri)))]
    // SAFETY: as in `prefetch`.
    unsafe {
        std::arch::asm!("prefetchw [{}]", in(reg) address.addr(), options(nostack, readonly, preserves_flags));
    }
    #[cfg(all(target_arch = "aarch64", not(miri)))]
    // SAFETY: as in `prefetch`.
    unsafe {
        std::arch::asm!("prfm pstl1keep, [{}]", in(reg) address.addr(), options(nostack, readonly, preserves_flags));
    }
    let _ = address;
}

/// The two lines that a walk through `bytes` comes to some ten frames from now, if it goes so far. A frame takes about two.
#[inline(always)]
pub fn lines_ahead(bytes: &[u8]) -> impl Iterator<Item = &u8> {
    const AHEAD_BYTES: usize = 24 * LINE_BYTES;
    bytes.get(AHEAD_BYTES..=AHEAD_BYTES + LINE_BYTES).into_iter().flat_map(|lines| [&lines[0], &lines[LINE_BYTES]])
}
