//! CRC-32C of a few dozen bytes. The crate `crc32c` is made for long inputs: of the 175 instructions that it takes for an order, nine
//! compute the checksum. This is a crate of its own because the cores forbid unsafe code.

/// CRC-32C of a command's body. Right for any length, and fastest for short ones.
#[inline]
pub fn of_body(body: &[u8]) -> u32 {
    #[cfg(target_arch = "x86_64")]
    if std::arch::is_x86_feature_detected!("sse4.2") {
        // SAFETY: the processor has the instruction.
        return unsafe { word_by_word(body) };
    }
    crc32c::crc32c(body)
}

#[cfg(target_arch = "x86_64")]
#[target_feature(enable = "sse4.2")]
fn word_by_word(body: &[u8]) -> u32 {
    use std::arch::x86_64::{_mm_crc32_u8, _mm_crc32_u64};
    let (words, rest) = body.as_chunks();
    let crc = words.iter().fold(u32::MAX.into(), |crc, word| _mm_crc32_u64(crc, u64::from_le_bytes(*word)));
    !rest.iter().fold(crc as u32, |crc, byte| _mm_crc32_u8(crc, *byte))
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
