//! Delta compression of frames for journal format 3, which stores only differences from a prediction. A frame is read
//! as u64 words. Seq and command number are predicted to be one more than in the previous frame; time, acknowledgement
//! and session to be unchanged; the checksum to match the body; and all other words to equal those of the *model*, the
//! last frame of the same length. docs/internals/journal-format.md has the byte format.

pub mod format2;

use crate::log::frame::{MessageHeader, NEW_ORDER_BODY_BYTES, aligned, sequenced_length};
use messages::publish_codec;
use prefetch::{lines_ahead, prefetch};

type Word = [u8; WORD_BYTES];
const WORD_BYTES: usize = 8;

/// First byte of packed data. No data in [`format2`] begins with it.
const FORMAT_MARKER: u8 = 0;
// Word indexes of a frame's fields.
const SEQ: usize = 1;
const TIME: usize = 2;
const NUMBER: usize = 5;
const ACKED: usize = 6;
const SESSION: usize = 7;
/// The word with the body's checksum in its low half and its length in the high half. The body follows it.
const CRC: usize = 8;
/// Words per piece. A frame is packed in pieces, each with a one-byte mask of the words that differ.
const PIECE_WORDS: usize = u8::BITS as usize;
/// Number of frame lengths for which a model is kept.
const MODELS: usize = 64;
/// Length of a new order's frame, in words.
const NEW_ORDER_WORDS: usize = CRC + 1 + NEW_ORDER_BODY_BYTES.div_ceil(WORD_BYTES);
/// Frame bytes after which packing must have saved a quarter, or it is abandoned at the next message. Random payloads
/// grow when packed, and every reader would have to unpack them. The sample holds two of the longest messages.
const SAMPLE_BYTES: usize = 32 * 1024;
/// Bits in the first eight bytes of a varint. Nearly every word of a random payload has more, and is *wide*.
const NARROW_BITS: u32 = 56;
const CONTINUATION_BITS: u64 = 0x8080_8080_8080_8080;

/// Packs a block's frames into the start of `packed` and returns the packed length. Returns `None` if they are not
/// command frames, do not fit, or hold messages that hardly shrink.
pub fn pack(frames: &[u8], packed: &mut [u8]) -> Option<usize> {
    Packer::default().pack_more(frames, usize::MAX, packed)
}

/// Packs a block's frames incrementally while the block fills.
#[derive(Default)]
pub struct Packer {
    history: History,
    consumed_words: usize,
    packed_bytes: usize,
}

impl Packer {
    /// Resets the packer for another block.
    pub fn clear(&mut self) {
        let history = History { zeros: std::mem::take(&mut self.history.zeros), ..History::default() };
        *self = Self { history, ..Self::default() };
    }

    /// Returns the number of frame bytes packed so far.
    pub fn consumed_bytes(&self) -> usize {
        self.consumed_words * WORD_BYTES
    }

    /// Like [`pack`], for the frames that start within the next `step_bytes`. Both buffers must keep their contents
    /// between calls. After `None` the packer must be cleared.
    pub fn pack_more(&mut self, frames: &[u8], step_bytes: usize, packed: &mut [u8]) -> Option<usize> {
        let (words, []) = frames.as_chunks() else { return None };
        let (mut out, mut start) = (Writer { bytes: packed, used: self.packed_bytes }, self.consumed_words);
        if out.used == 0 {
            out.byte(FORMAT_MARKER)?;
        }
        let end = words.len().min(start + step_bytes.div_ceil(WORD_BYTES));
        while start < end {
            let (before, rest) = words.split_at(start);
            lines_ahead(rest.as_flattened()).for_each(prefetch);
            let length = aligned(sequenced_length(rest.as_flattened()).ok()?) / WORD_BYTES;
            // With a constant length the loops are unrolled.
            match length {
                NEW_ORDER_WORDS => {
                    out.frame::<false>(rest.get(..NEW_ORDER_WORDS)?, self.history.predict(before, NEW_ORDER_WORDS)?)?
                }
                _ if is_message(rest) => {
                    let consumed_bytes = start * WORD_BYTES;
                    if consumed_bytes >= SAMPLE_BYTES && out.used > consumed_bytes / 4 * 3 {
                        return None;
                    }
                    out.used =
                        pack_message(out.bytes, out.used, rest.get(..length)?, self.history.predict(before, length)?)?;
                }
                _ => out.frame::<false>(rest.get(..length)?, self.history.predict(before, length)?)?,
            }
            start += length;
        }
        (self.consumed_words, self.packed_bytes) = (start, out.used);
        Some(out.used)
    }
}

/// Returns true if the first frame holds a `Publish`.
#[inline(always)]
fn is_message(frames: &[Word]) -> bool {
    let header = frames.get(CRC + 1).and_then(|word| MessageHeader::read(word));
    header.is_some_and(|header| header.template == publish_codec::SBE_TEMPLATE_ID)
}

/// Packs a message after `used` bytes, and returns the new length. Not inlined, to keep the loop for orders small.
#[inline(never)]
fn pack_message(bytes: &mut [u8], used: usize, frame: &[Word], prediction: Prediction) -> Option<usize> {
    let mut out = Writer { bytes, used };
    out.frame::<true>(frame, prediction).map(|()| out.used)
}

/// Fills `frames` from the start of `packed`, which may be in either format or corrupt. Returns the number of bytes
/// consumed, or `None` if they do not decode to frames of that length.
pub fn unpack(packed: &[u8], frames: &mut [u8]) -> Option<usize> {
    let Some(unread) = packed.strip_prefix(&[FORMAT_MARKER]) else { return format2::unpack(packed, frames) };
    let (words, []) = frames.as_chunks_mut() else { return None };
    let (mut history, mut reader, mut start) = (History::default(), Reader(unread), 0);
    while let (before, rest @ [_, ..]) = words.split_at_mut(start) {
        let length = usize::try_from(reader.varint()?).ok()?;
        match length {
            NEW_ORDER_WORDS => {
                reader.frame::<false>(rest.get_mut(..NEW_ORDER_WORDS)?, history.predict(before, NEW_ORDER_WORDS)?)?
            }
            ..NEW_ORDER_WORDS => reader.frame::<false>(rest.get_mut(..length)?, history.predict(before, length)?)?,
            _ => reader.frame::<true>(rest.get_mut(..length)?, history.predict(before, length)?)?,
        }
        start += length;
    }
    Some(packed.len() - reader.0.len())
}

/// Offsets of the previous frame and of the model for each length.
struct History {
    last: usize,
    models: [usize; MODELS],
    /// Substitute for a missing model.
    zeros: Vec<Word>,
}

impl Default for History {
    fn default() -> Self {
        Self { last: 0, models: [0; MODELS], zeros: Vec::new() }
    }
}

impl History {
    /// Advances to the frame of `length` words that follows `before`, and returns its prediction. Returns `None` if the
    /// frame is too short for a command.
    #[inline(always)]
    fn predict<'a>(&'a mut self, before: &'a [Word], length: usize) -> Option<Prediction<'a>> {
        let last = &before[std::mem::replace(&mut self.last, before.len())..];
        let model = &before[std::mem::replace(&mut self.models[length % MODELS], before.len())..];
        let model = if model.len() >= length { model } else { zeros(&mut self.zeros, length) };
        let last = last.first_chunk().or(model.first_chunk())?;
        (length > CRC).then(|| Prediction { last, model: &model[..length] })
    }
}

#[cold]
fn zeros(buffer: &mut Vec<Word>, length: usize) -> &[Word] {
    buffer.resize(length, [0; WORD_BYTES]);
    buffer
}

/// The predicted contents of a frame.
struct Prediction<'a> {
    last: &'a [Word; CRC],
    model: &'a [Word],
}

impl Prediction<'_> {
    #[inline(always)]
    fn word(&self, index: usize) -> u64 {
        match index {
            SEQ | NUMBER => u64::from_le_bytes(self.last[index]).wrapping_add(1),
            TIME | ACKED | SESSION => u64::from_le_bytes(self.last[index]),
            CRC => u64::from_le_bytes(self.model[CRC]) & !u64::from(u32::MAX),
            _ => u64::from_le_bytes(self.model[index]),
        }
    }
}

/// Returns the differences between the words of a frame's n-th piece and their prediction.
#[inline(always)]
fn differences(frame: &[Word], prediction: &Prediction, piece: usize) -> [u64; PIECE_WORDS] {
    let mut differences = [0; PIECE_WORDS];
    for (difference, index) in differences.iter_mut().zip(piece * PIECE_WORDS..frame.len()) {
        *difference = u64::from_le_bytes(frame[index]).wrapping_sub(prediction.word(index));
    }
    if piece == CRC / PIECE_WORDS {
        differences[CRC % PIECE_WORDS] = crc_word_xor_checksum(frame).wrapping_sub(prediction.word(CRC));
    }
    differences
}

/// Returns the frame's [`CRC`] word XORed with the body's checksum, which removes the checksum from the word or
/// restores it.
#[inline(always)]
fn crc_word_xor_checksum(frame: &[Word]) -> u64 {
    let (word, body) = (u64::from_le_bytes(frame[CRC]), frame[CRC + 1..].as_flattened());
    let crc = match (word >> u32::BITS) as usize {
        NEW_ORDER_BODY_BYTES if body.len() >= NEW_ORDER_BODY_BYTES => crc::of_body(&body[..NEW_ORDER_BODY_BYTES]),
        length => crc::of_body(body.get(..length).unwrap_or_default()),
    };
    word ^ u64::from(crc)
}

/// Maps the differences 0, -1, 1, -2, … to 0, 1, 2, 3, …, so that small ones have short varints.
#[inline(always)]
fn zigzag(difference: u64) -> u64 {
    difference << 1 ^ (difference >> 63).wrapping_neg()
}

#[inline(always)]
fn unzigzag(number: u64) -> u64 {
    number >> 1 ^ (number & 1).wrapping_neg()
}

/// Spreads the low [`NARROW_BITS`] of a number over eight bytes, seven in each.
#[inline(always)]
fn spread(number: u64) -> u64 {
    let halves = number & 0x0fff_ffff | (number & 0x00ff_ffff_f000_0000) << 4;
    let quarters = halves & 0x0000_3fff_0000_3fff | (halves & 0x0fff_c000_0fff_c000) << 2;
    quarters & 0x007f_007f_007f_007f | (quarters & 0x3f80_3f80_3f80_3f80) << 1
}

/// The inverse of [`spread`]. It ignores each byte's high bit.
#[inline(always)]
fn gather(bytes: u64) -> u64 {
    let quarters = bytes & 0x007f_007f_007f_007f | bytes >> 1 & 0x3f80_3f80_3f80_3f80;
    let halves = quarters & 0x0000_3fff_0000_3fff | quarters >> 2 & 0x0fff_c000_0fff_c000;
    halves & 0x0fff_ffff | halves >> 4 & 0x00ff_ffff_f000_0000
}

/// Output buffer for packed frames. `WIDE` selects code that is faster for wide numbers; the bytes are the same.
struct Writer<'a> {
    bytes: &'a mut [u8],
    used: usize,
}

impl Writer<'_> {
    #[inline(always)]
    fn frame<const WIDE: bool>(&mut self, frame: &[Word], prediction: Prediction) -> Option<()> {
        self.varint(frame.len() as u64)?;
        // Every frame has at least two pieces. Outside the loop, the compiler knows which words they hold.
        self.piece::<false>(differences(frame, &prediction, 0))?;
        self.piece::<WIDE>(differences(frame, &prediction, 1))?;
        for piece in 2..frame.len().div_ceil(PIECE_WORDS) {
            self.piece::<WIDE>(differences(frame, &prediction, piece))?;
        }
        Some(())
    }

    #[inline(always)]
    fn piece<const WIDE: bool>(&mut self, differences: [u64; PIECE_WORDS]) -> Option<()> {
        let (mask_offset, mut mask) = (self.used, 0);
        self.byte(0)?;
        for (bit, &difference) in differences.iter().enumerate() {
            if difference != 0 {
                mask |= 1 << bit;
                let number = zigzag(difference);
                if WIDE { self.wide_varint(number)? } else { self.varint(number)? }
            }
        }
        self.bytes[mask_offset] = mask;
        Some(())
    }

    /// Like `varint`, without a branch between nine and ten bytes, which is unpredictable.
    #[inline(always)]
    fn wide_varint(&mut self, number: u64) -> Option<()> {
        let top = (number >> NARROW_BITS) as u8;
        let (1.., Some([low @ .., ninth, tenth])) = (top, self.bytes[self.used..].first_chunk_mut::<10>()) else {
            return self.varint(number);
        };
        (*low, *ninth, *tenth) = ((spread(number) | CONTINUATION_BITS).to_le_bytes(), top, 1);
        self.used += 9 + usize::from(top >> 7);
        Some(())
    }

    #[inline(always)]
    fn varint(&mut self, mut number: u64) -> Option<()> {
        while number >= 0x80 {
            self.byte(number as u8 | 0x80)?;
            number >>= 7;
        }
        self.byte(number as u8)
    }

    #[inline(always)]
    fn byte(&mut self, byte: u8) -> Option<()> {
        *self.bytes.get_mut(self.used)? = byte;
        self.used += 1;
        Some(())
    }
}

/// Packed bytes that are still to be read.
struct Reader<'a>(&'a [u8]);

impl Reader<'_> {
    #[inline(always)]
    fn frame<const WIDE: bool>(&mut self, frame: &mut [Word], prediction: Prediction) -> Option<()> {
        let (head, body) = frame.split_first_chunk_mut::<{ CRC + 1 }>()?;
        for (index, word) in head.iter_mut().enumerate() {
            *word = prediction.word(index).to_le_bytes();
        }
        body.copy_from_slice(&prediction.model[CRC + 1..]);
        for piece in frame.chunks_mut(PIECE_WORDS) {
            for index in format2::set_bits(self.byte()?.into()) {
                let (word, number) = (piece.get_mut(index)?, if WIDE { self.wide_varint()? } else { self.varint()? });
                *word = u64::from_le_bytes(*word).wrapping_add(unzigzag(number)).to_le_bytes();
            }
        }
        frame[CRC] = crc_word_xor_checksum(frame).to_le_bytes();
        Some(())
    }

    /// Like `varint`, without a branch between nine and ten bytes.
    #[inline(always)]
    fn wide_varint(&mut self) -> Option<u64> {
        let Some(&[low @ .., ninth, tenth]) = self.0.first_chunk::<10>() else { return self.varint() };
        let (low, tenth_bytes) = (u64::from_le_bytes(low), ninth >> 7);
        if low & CONTINUATION_BITS != CONTINUATION_BITS || tenth * tenth_bytes != tenth_bytes {
            return self.varint();
        }
        self.0 = &self.0[9 + usize::from(tenth_bytes)..];
        Some(gather(low) | u64::from(ninth) << NARROW_BITS)
    }

    #[inline(always)]
    fn varint(&mut self) -> Option<u64> {
        let mut number = 0;
        for shift in (0..u64::BITS).step_by(7) {
            let byte = self.byte()?;
            number |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Some(number);
            }
        }
        None
    }

    #[inline(always)]
    fn byte(&mut self) -> Option<u8> {
        self.0.split_off_first().copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn wide_varints_are_written_like_others(number: u64, shift in 0..12, capacity in 8..12_usize) {
            let mut plain = Writer { bytes: &mut vec![0; capacity], used: 0 };
            let mut wide = Writer { bytes: &mut vec![0; capacity], used: 0 };
            prop_assert_eq!(wide.wide_varint(number >> shift), plain.varint(number >> shift));
            prop_assert_eq!(&wide.bytes[..wide.used], &plain.bytes[..plain.used]);
        }

        #[test]
        fn wide_varints_are_read_like_others(low: u64, ninth: u8, tenth in prop_oneof![0..3_u8, any::<u8>()]) {
            let bytes = [&(low | CONTINUATION_BITS).to_le_bytes()[..], &[ninth, tenth]].concat();
            let (mut plain, mut wide) = (Reader(&bytes), Reader(&bytes));
            prop_assert_eq!((wide.wide_varint(), wide.0), (plain.varint(), plain.0));
        }
    }
}
