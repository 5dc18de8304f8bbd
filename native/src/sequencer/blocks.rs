//! C ABI of blocks: validating their chain, locating their commands, and packing their frames.

use crate::error::guard;
use sequencer::log::block::{SealedBlock, split};
use sequencer::log::end::LogEnd;
use sequencer::log::frame::{SequencedFrame, aligned, sequenced_length};
use sequencer::log::packing::{format2, pack, unpack};
use sequencer_io::error::{Code, Error};
use std::ffi::c_int;

/// A command of the log: `seriatim_command_place_t`.
#[repr(C)]
pub struct PlaceRow {
    seq: u64,
    time_ns: i64,
    number: u64,
    session: u32,
    epoch: u32,
    offset: u32,
    length: u32,
    template: u16,
    reserved: [u8; 6],
}

/// # Safety
/// `bytes` points to `length` readable bytes; `end` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_blocks_pass(bytes: *const u8, length: usize, end: *mut LogEnd) -> usize {
    let (bytes, end) = unsafe { (std::slice::from_raw_parts(bytes, length), &mut *end) };
    split(bytes).take_while(|block| end.advance(block)).map(<[u8]>::len).sum()
}

/// # Safety
/// `bytes` points to `length` readable bytes; `rows` has space for `capacity`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_blocks_commands(
    bytes: *const u8,
    length: usize,
    rows: *mut PlaceRow,
    capacity: usize,
) -> c_int {
    let (bytes, rows) =
        unsafe { (std::slice::from_raw_parts(bytes, length), std::slice::from_raw_parts_mut(rows, capacity)) };
    guard(|| {
        let mut rows = rows.iter_mut();
        for block in split(bytes) {
            let sealed = SealedBlock::read(block).map_err(|_| damaged("a block is not whole"))?;
            for frame in sealed.frames() {
                let frame = frame.map_err(|_| damaged("a frame cannot be read"))?;
                let row = rows.next().ok_or_else(|| damaged("there are more frames than its header says"))?;
                let command = frame.command;
                *row = PlaceRow {
                    seq: frame.seq,
                    time_ns: frame.time_ns,
                    number: command.number,
                    session: command.session,
                    epoch: frame.epoch,
                    offset: (command.body.as_ptr() as usize - bytes.as_ptr() as usize) as u32,
                    length: command.body.len() as u32,
                    template: command.template(),
                    reserved: [0; 6],
                };
            }
        }
        Ok((capacity - rows.len()) as c_int)
    })
}

/// # Safety
/// `frames` points to `length` readable bytes; `packed` has space for `capacity`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_frames_pack(
    frames: *const u8,
    length: usize,
    packed: *mut u8,
    capacity: usize,
    format: u32,
) -> usize {
    let pack = if format == 2 { format2::pack } else { pack };
    unsafe { pack(std::slice::from_raw_parts(frames, length), std::slice::from_raw_parts_mut(packed, capacity)) }
        .unwrap_or(0)
}

/// # Safety
/// `packed` points to `length` readable bytes; `frames` has space for `size`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_frames_unpack(
    packed: *const u8,
    length: usize,
    frames: *mut u8,
    size: usize,
) -> usize {
    unsafe { unpack(std::slice::from_raw_parts(packed, length), std::slice::from_raw_parts_mut(frames, size)) }
        .unwrap_or(0)
}

/// # Safety
/// `frames` points to `length` readable bytes; `starts` has space for `count`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_frames_starts(
    frames: *const u8,
    length: usize,
    starts: *mut i64,
    count: usize,
) -> bool {
    let (frames, starts) =
        unsafe { (std::slice::from_raw_parts(frames, length), std::slice::from_raw_parts_mut(starts, count)) };
    let end = starts.iter_mut().try_fold(0, |start: usize, range| {
        *range = start as i64;
        Some(start + aligned(sequenced_length(frames.get(start..)?).ok()?))
    });
    end == Some(length)
}

/// # Safety
/// `frames` points to `length` readable bytes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_frames_follow(
    frames: *const u8,
    length: usize,
    first_seq: u64,
    count: u32,
    last_ns: i64,
) -> bool {
    let frames = unsafe { std::slice::from_raw_parts(frames, length) };
    let end = (0..count).try_fold((frames, i64::MIN), |(rest, before_ns), place| {
        let frame = SequencedFrame::read(rest).ok()?;
        let follows = frame.seq == first_seq.checked_add(place.into())? && frame.time_ns >= before_ns;
        follows.then_some((rest.get(aligned(frame.length)..)?, frame.time_ns))
    });
    end == Some((&[], last_ns))
}

fn damaged(what: &str) -> Error {
    Error::new(Code::BadBlock, what)
}
