//! `seriatim._core.blocks`: validating the chain of blocks, locating their commands, and packing their frames.

use super::buffer::{Buffer, BufferMut, Plain, uncleared_bytes};
use super::call::{catch_panic, detached};
use pyo3::prelude::*;
use sequencer::limits::BLOCK_HEADER_BYTES;
use sequencer::log::block::{HeaderHash, SealedBlock, find_frame_starts, split};
use sequencer::log::end::LogEnd;

/// The fields of `seriatim.journal.Position`, in its order.
pub type PositionFields = (u64, HeaderHash, u64, u64, i64);

pub fn position_fields(end: LogEnd) -> PositionFields {
    (end.index, end.hash, end.next_seq, end.term, end.time_ns)
}

/// Extracts a `seriatim.journal.Position`.
pub fn log_end(position: &Bound<'_, PyAny>) -> PyResult<LogEnd> {
    #[derive(FromPyObject)]
    struct Position {
        index: u64,
        hash: HeaderHash,
        next_seq: u64,
        term: u64,
        time_ns: i64,
    }
    let Position { index, hash, next_seq, term, time_ns } = position.extract()?;
    Ok(LogEnd { index, next_seq, term, time_ns, hash })
}

/// A `COMMAND_ROW` of a follower: a command, and the location of its SBE body in the blocks' bytes.
#[derive(Clone, Copy)]
#[repr(C)]
struct LocationRow {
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

// SAFETY: a `repr(C)` struct of integers without padding.
unsafe impl Plain for LocationRow {}

/// Fills one row per command. Returns `None` if a block is invalid or the numbers of rows and commands differ.
fn locate(blocks: &[u8], rows: &mut [LocationRow]) -> Option<()> {
    let mut rows = rows.iter_mut();
    for block in split(blocks) {
        for frame in SealedBlock::read(block).ok()?.frames() {
            let frame = frame.ok()?;
            let command = frame.command;
            *rows.next()? = LocationRow {
                seq: frame.seq,
                time_ns: frame.time_ns,
                number: command.number,
                session: command.session,
                epoch: frame.epoch,
                offset: (command.body.as_ptr() as usize - blocks.as_ptr() as usize) as u32,
                length: command.body.len() as u32,
                template: command.template(),
                reserved: [0; 6],
            };
        }
    }
    rows.next().is_none().then_some(())
}

/// Packs or unpacks frames, and returns the length of their packed form.
type ConvertFrames = fn(&[u8], &mut [u8]) -> Option<usize>;

/// A new buffer with a converted block, and the length of the packed block. `None` if the conversion failed.
type Converted<'py> = PyResult<Option<(Bound<'py, PyAny>, usize)>>;

/// Copies a block's header to a new buffer, and appends the converted frames.
fn convert<'py>(py: Python<'py>, block: &[u8], output_bytes: usize, frames: ConvertFrames) -> Converted<'py> {
    let buffer = uncleared_bytes(py, output_bytes)?;
    let output = &mut *buffer.extract::<BufferMut<'_, u8>>()?;
    let mut write = || {
        let (header, input) = block.split_at_checked(BLOCK_HEADER_BYTES)?;
        let (output_header, output) = output.split_at_mut_checked(BLOCK_HEADER_BYTES)?;
        output_header.copy_from_slice(header);
        frames(input, output).filter(|&length| length > 0)
    };
    Ok(detached(py, || Ok(write()))?.map(|length| (buffer, BLOCK_HEADER_BYTES + length)))
}

#[pymodule(submodule)]
pub mod blocks {
    use super::*;
    use sequencer::log::packing;

    #[pyfunction]
    fn valid_prefix(
        py: Python<'_>,
        data: Buffer<'_, u8>,
        #[pyo3(from_py_with = log_end)] mut after: LogEnd,
    ) -> PyResult<(usize, PositionFields)> {
        let data = &*data;
        let length = detached(py, || Ok(split(data).take_while(|block| after.advance(block)).map(<[u8]>::len).sum()))?;
        Ok((length, position_fields(after)))
    }

    #[pyfunction]
    fn locate_commands(py: Python<'_>, data: Buffer<'_, u8>, mut rows: BufferMut<'_, LocationRow>) -> bool {
        let (data, rows) = (&*data, &mut *rows);
        matches!(py.detach(|| catch_panic(|| Ok(locate(data, rows)))), Ok(Some(())))
    }

    #[pyfunction]
    fn pack<'py>(py: Python<'py>, block: Buffer<'_, u8>, format_version: u32) -> Converted<'py> {
        let pack = if format_version == 2 { packing::format2::pack } else { packing::pack };
        convert(py, &block, block.len().saturating_sub(1), pack)
    }

    #[pyfunction]
    fn unpack<'py>(py: Python<'py>, data: Buffer<'_, u8>, block_bytes: usize) -> Converted<'py> {
        convert(py, &data, block_bytes, packing::unpack)
    }

    #[pyfunction]
    fn frame_starts(py: Python<'_>, frames: Buffer<'_, u8>, mut starts: BufferMut<'_, i64>) -> PyResult<bool> {
        let (frames, starts) = (&*frames, &mut *starts);
        detached(py, || Ok(find_frame_starts(frames, starts)))
    }

    #[pyfunction]
    fn frames_follow(py: Python<'_>, blocks: Buffer<'_, u8>) -> PyResult<bool> {
        let blocks = &*blocks;
        detached(py, || Ok(split(blocks).all(|block| SealedBlock::read(block).is_ok_and(|it| it.frames_follow()))))
    }
}
