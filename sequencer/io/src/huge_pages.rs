//! An allocator that puts large allocations in huge pages. The orders of a large book are scattered over its
//! memory, and with small pages the page-table walk dominates the cost of reaching one.
//!
//! Allocations of 2 MiB or more are mapped directly, aligned to a huge page, and grown by remapping, so that nothing is
//! copied and no huge page is split. Smaller ones use the system allocator.

use libc::{
    MADV_HUGEPAGE, MADV_NOHUGEPAGE, MAP_ANONYMOUS, MAP_FAILED, MAP_PRIVATE, MREMAP_FIXED, MREMAP_MAYMOVE, PROT_READ,
    PROT_WRITE,
};
use libc::{madvise, mmap, mremap, munmap};
use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::ffi::{c_int, c_void};
use std::ptr;

/// Size of a transparent huge page.
const HUGE_PAGE: usize = 2 << 20;

/// The allocator. A program or an extension installs it with `#[global_allocator]`.
pub struct HugePages;

thread_local! {
    static ADVICE: Cell<c_int> = const { Cell::new(MADV_HUGEPAGE) };
}

/// Gives this thread's later allocations small pages. The first touch of a huge page takes up to 4 ms on a virtual
/// machine, which is too long for an order path whose tables cannot be preallocated.
pub fn disable_for_this_thread() {
    ADVICE.set(MADV_NOHUGEPAGE);
}

fn is_large(bytes: usize) -> bool {
    bytes >= HUGE_PAGE
}

/// Rounds up to whole huge pages.
fn mapped(bytes: usize) -> usize {
    bytes.next_multiple_of(HUGE_PAGE)
}

/// Maps zeroed memory aligned to a huge page. Returns null on failure.
#[cold]
fn map(bytes: usize) -> *mut u8 {
    let bytes = mapped(bytes);
    // SAFETY: the new mapping has no other user, and only its unaligned head and tail are unmapped.
    unsafe {
        let mapping =
            mmap(ptr::null_mut(), bytes + HUGE_PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        if mapping == MAP_FAILED {
            return ptr::null_mut();
        }
        let before = mapping.cast::<u8>().align_offset(HUGE_PAGE);
        let start = mapping.wrapping_byte_add(before);
        if before > 0 {
            munmap(mapping, before);
        }
        munmap(start.wrapping_byte_add(bytes), HUGE_PAGE - before);
        madvise(start, bytes, ADVICE.get()); // fails harmlessly on a kernel without huge pages
        start.cast()
    }
}

/// Resizes a mapping. On failure returns null and leaves it unchanged.
///
/// # Safety
/// `start` was returned by [`map`] for `old_bytes`.
#[cold]
unsafe fn remap(start: *mut u8, old_bytes: usize, bytes: usize) -> *mut u8 {
    if mapped(bytes) == mapped(old_bytes) {
        return start;
    }
    let to = map(bytes);
    if to.is_null() {
        return to;
    }
    // SAFETY: this allocator owns both ranges, and the new one, which is replaced, has not been handed out.
    let moved = unsafe {
        mremap(start.cast(), mapped(old_bytes), mapped(bytes), MREMAP_MAYMOVE | MREMAP_FIXED, to.cast::<c_void>())
    };
    if moved == MAP_FAILED { ptr::null_mut() } else { moved.cast() }
}

// SAFETY: an allocation's size determines whether it is a mapping or the system allocator's, so each is freed by its
// owner.
unsafe impl GlobalAlloc for HugePages {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: `GlobalAlloc` guarantees a nonzero size, which is all that `System` requires.
        if is_large(layout.size()) { map(layout.size()) } else { unsafe { System.alloc(layout) } }
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: `GlobalAlloc` guarantees a nonzero size, which is all that `System` requires.
        if is_large(layout.size()) { map(layout.size()) } else { unsafe { System.alloc_zeroed(layout) } }
    }

    #[inline]
    unsafe fn dealloc(&self, start: *mut u8, layout: Layout) {
        // SAFETY: `start` was allocated with `layout`, whose size selects the allocator that made it.
        unsafe {
            if is_large(layout.size()) {
                munmap(start.cast(), mapped(layout.size()));
            } else {
                System.dealloc(start, layout);
            }
        }
    }

    #[inline]
    unsafe fn realloc(&self, start: *mut u8, layout: Layout, bytes: usize) -> *mut u8 {
        // SAFETY: `start` was allocated with `layout`. A copy goes between distinct allocations and fits both.
        unsafe {
            match (is_large(layout.size()), is_large(bytes)) {
                (false, false) => System.realloc(start, layout, bytes),
                (true, true) => remap(start, layout.size(), bytes),
                _ => {
                    let to = self.alloc(Layout::from_size_align_unchecked(bytes, layout.align()));
                    if !to.is_null() {
                        ptr::copy_nonoverlapping(start, to, bytes.min(layout.size()));
                        self.dealloc(start, layout);
                    }
                    to
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #[global_allocator]
    static ALLOCATOR: super::HugePages = super::HugePages;

    #[test]
    fn resizing_across_the_huge_page_threshold_keeps_the_contents() {
        let mut numbers: Vec<u64> = Vec::new();
        let steps = [1_000, 300_000, 200_000, 2_000_000, 900_000, 10, 5_000_000, 0];
        for length in steps {
            let kept = numbers.len().min(length);
            numbers.truncate(length);
            numbers.shrink_to_fit();
            assert!((0..).zip(&numbers[..kept]).all(|(index, &number)| number == index));
            numbers.reserve_exact(length - kept);
            numbers.extend(kept as u64..length as u64);
            assert!((0..).zip(&numbers).all(|(index, &number)| number == index));
        }
    }

    #[test]
    fn large_zeroed_memory_is_zeroed_and_aligned_to_a_huge_page() {
        let mut bytes = vec![0_u8; 3 * super::HUGE_PAGE + 1];
        assert!(bytes.iter().all(|&byte| byte == 0) && bytes.as_ptr().addr().is_multiple_of(super::HUGE_PAGE));
        bytes.fill(7);
        drop(bytes);
        assert!(vec![0_u8; 3 * super::HUGE_PAGE + 1].iter().all(|&byte| byte == 0));
    }
}
