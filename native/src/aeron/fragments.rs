//! Finds consecutive fragments in a term without advancing the image's position.

use std::ffi::{c_int, c_void};

use aeron_io::frame::{Frame, HEADER_BYTES};
use aeron_io::sys::*;

/// Fragments per block. A longer poll takes several blocks.
pub const BLOCK_FRAGMENTS: usize = 256;

/// `seriatim_fragments_t`: consecutive fragments in one term of one image.
#[repr(C)]
pub struct FragmentBlock {
    base: *const u8,
    length: i64,
    /// Position in the stream of `base`.
    position: i64,
    pub count: i32,
    pub events: i32,
    session_id: i32,
    stream_id: i32,
    term_id: i32,
    term_offset: i32,
    pub initial_term_id: i32,
    /// Start, end and flags of each fragment, relative to `base`.
    spans: [i32; 3 * BLOCK_FRAGMENTS],
    /// End of each frame, relative to `base` and so to `position`.
    ends: [i32; BLOCK_FRAGMENTS],
    reserved_values: [i64; BLOCK_FRAGMENTS],
}

impl FragmentBlock {
    /// Fills the block with at most `limit` fragments of the image. Returns false if there are none.
    ///
    /// # Safety
    /// The image is retained.
    pub unsafe fn fill(&mut self, image: *mut aeron_image_t, limit: usize) -> bool {
        self.count = 0;
        let mut peek = Peek { block: self, limit: limit.min(BLOCK_FRAGMENTS) };
        // SAFETY: the image is retained, and `peek` outlives the call.
        unsafe { aeron_image_controlled_poll(image, on_peeked_fragment, (&raw mut peek).cast(), 1) };
        self.count > 0
    }
}

struct Peek<'a> {
    block: &'a mut FragmentBlock,
    limit: usize,
}

/// Records the first fragment and those after it in the term, then aborts so that the position does not advance.
unsafe extern "C" fn on_peeked_fragment(
    peek: *mut c_void,
    fragment: *const u8,
    _length: usize,
    header: *mut aeron_header_t,
) -> c_int {
    // SAFETY: Aeron passes back our `Peek` and a fragment that is mapped with the rest of its term.
    unsafe {
        let peek = &mut *peek.cast::<Peek>();
        let block = &mut *peek.block;
        let first = Frame::around(fragment);
        block.base = first.address();
        block.position = aeron_header_position(header) - first.aligned_length() as i64;
        block.session_id = first.session_id();
        block.stream_id = first.stream_id();
        block.term_id = first.term_id();
        block.term_offset = first.term_offset();
        let term_length = 1usize << aeron_header_position_bits_to_shift(header);
        let available = term_length - first.term_offset() as usize;
        scan(block, first, available, peek.limit);
    }
    AERON_ACTION_ABORT
}

/// Records up to `limit` committed fragments in `block`, starting at `first`.
///
/// # Safety
/// The term is mapped for `available` bytes from the start of `first`.
unsafe fn scan(block: &mut FragmentBlock, first: Frame, available: usize, limit: usize) {
    let (mut offset, mut count) = (0usize, 0usize);
    while count < limit && offset < available {
        // SAFETY: `offset` is inside the term.
        let frame = unsafe { first.at(offset) };
        let length = frame.length();
        if length <= 0 {
            break;
        }
        let end = offset + frame.aligned_length();
        if !frame.is_padding() {
            block.spans[3 * count] = (offset + HEADER_BYTES) as i32;
            block.spans[3 * count + 1] = offset as i32 + length;
            block.spans[3 * count + 2] = frame.flags().into();
            block.ends[count] = end as i32;
            block.reserved_values[count] = frame.reserved_value();
            count += 1;
        }
        offset = end;
    }
    block.count = count as i32;
    block.length = offset as i64;
}
