//! CRC-32C of a few dozen bytes. The crate `crc32c` is made for long inputs: of the 175 instructions that it takes for an order, nine
//! compute the checksum. This is a crate of its own because the cores forbid unsafe code.

/// CRC-32C of a command's body. Right for any length, and fastest for short ones.
#[inline(always)]
pub fn of_body(body: &[u8]) -> u32 {
    #[cfg(target_arch = "x86_64")]
    if std::arch::is_x86_feature_detected!("sse4.2") {
        // SAFETY: the processor has the instruction.
        return unsafe { word_by_word(body) };
    }
    crc32c::crc32c(body)
}

/// In assembly, because the intrinsics are not inlined into code that is compiled for any processor.
///
/// # Safety
/// The processor has SSE 4.2.
#[cfg(target_arch = "x86_64")]
#[inline(always)]
unsafe fn word_by_word(body: &[u8]) -> u32 {
    use std::arch::asm;
    let (words, rest) = body.as_chunks();
    let mut crc = u64::from(u32::MAX);
    for word in words {
        let word = u64::from_le_bytes(*word);
        // SAFETY: the caller's promise; it changes one register.
        unsafe { asm!("crc32 {}, {}", inout(reg) crc, in(reg) word, options(nomem, nostack, preserves_flags)) };
    }
    for &byte in rest {
        // SAFETY: as above.
        unsafe { asm!("crc32 {}, {}", inout(reg) crc, in(reg_byte) byte, options(nomem, nostack, preserves_flags)) };
    }
    !(crc as u32)
}

#[cfg(test)]
mod tests {
    #[test]
    fn it_is_the_checksum_of_the_library_for_every_length_and_start() {
        let bytes: Vec<u8> = (0..300_u32).map(|place| (place.wrapping_mul(0x9e37_79b9) >> 24) as u8).collect();
        for start in 0..8 {
            for end in start..bytes.len() {
                assert_eq!(super::of_body(&bytes[start..end]), crc32c::crc32c(&bytes[start..end]), "{start}..{end}");
            }
        }
    }
}
