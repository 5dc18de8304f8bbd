//! CRC-32C for inputs of a few dozen bytes. The `crc32c` crate is tuned for long inputs: of the 175 instructions that
//! it spends on an order, nine compute the checksum. This is a separate crate because the sequencer forbids unsafe
//! code.

/// From this length on the `crc32c` crate is faster, because it computes three parts at once.
#[cfg(target_arch = "x86_64")]
const LONG_BYTES: usize = 768;

/// Returns the CRC-32C of a command's body. Correct for any length, and fastest for short inputs.
#[inline(always)]
pub fn of_body(body: &[u8]) -> u32 {
    #[cfg(target_arch = "x86_64")]
    if body.len() < LONG_BYTES && std::arch::is_x86_feature_detected!("sse4.2") {
        // SAFETY: SSE 4.2 support was detected on the line above.
        return unsafe { word_by_word(body) };
    }
    crc32c::crc32c(body)
}

/// Computes the CRC-32C eight bytes at a time. Uses inline assembly, because the intrinsics are not inlined into code
/// compiled for a generic target.
///
/// # Safety
/// The processor must support SSE 4.2.
#[cfg(target_arch = "x86_64")]
#[inline(always)]
unsafe fn word_by_word(body: &[u8]) -> u32 {
    use std::arch::asm;
    let (words, rest) = body.as_chunks();
    let mut crc = u64::from(u32::MAX);
    for word in words {
        let word = u64::from_le_bytes(*word);
        // SAFETY: `crc32` needs SSE 4.2, which this function requires. It writes only its output register.
        unsafe { asm!("crc32 {}, {}", inout(reg) crc, in(reg) word, options(nomem, nostack, preserves_flags)) };
    }
    for &byte in rest {
        // SAFETY: the byte form of `crc32` also needs only SSE 4.2 and writes only its output register.
        unsafe { asm!("crc32 {}, {}", inout(reg) crc, in(reg_byte) byte, options(nomem, nostack, preserves_flags)) };
    }
    !(crc as u32)
}

#[cfg(test)]
mod tests {
    #[test]
    fn matches_the_library_for_every_length_and_offset() {
        let bytes: Vec<u8> = (0..300_u32).map(|index| (index.wrapping_mul(0x9e37_79b9) >> 24) as u8).collect();
        for start in 0..8 {
            for end in start..bytes.len() {
                assert_eq!(super::of_body(&bytes[start..end]), crc32c::crc32c(&bytes[start..end]), "{start}..{end}");
            }
        }
    }
}
