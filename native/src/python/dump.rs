//! `seriatim._core.dump`: the messages of blocks, and their events, as JSON lines.

use super::buffer::Buffer;
use super::call::{detached, lock};
use super::replica::ReplicaHandle;
use dataset::dump::layout::{Encoding, Field, Layout};
use dataset::dump::{Dump, Header, Message, Selection, messages};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use sequencer::log::block::split;
use sequencer_io::error::{Code, Error};
use sequencer_io::replica::apply_block;
use std::collections::BTreeSet;
use std::sync::Mutex;

/// The fields of `FieldLayout` in `tools/commands/journal/layouts.py`, in its order.
type FieldLayout = (String, usize, usize, String, Option<u64>, Vec<Option<String>>);

fn field((prefix, offset, size, encoding, null, choices): FieldLayout) -> PyResult<Field> {
    let encoding = match &*encoding {
        "signed" | "unsigned" => Encoding::Integer { is_signed: encoding == "signed", null },
        "ascii" | "utf-8" => Encoding::Text { is_ascii: encoding == "ascii" },
        "choice" => Encoding::Choice(choices),
        "bytes" => Encoding::Bytes,
        "var-text" | "var-bytes" => Encoding::VarData { is_text: encoding == "var-text" },
        _ => return Err(PyValueError::new_err(format!("unknown encoding {encoding:?}"))),
    };
    Ok(Field { prefix, offset, size, encoding })
}

fn messages_of(block: &[u8]) -> Result<Vec<Message<'_>>, Error> {
    let malformed =
        || Error::new(Code::BadBlock, "a block's frames do not add up to its length; run `seriatim journal verify`");
    messages(block).ok_or_else(malformed)
}

#[pyclass(frozen, name = "Dump", module = "seriatim._core.dump")]
pub struct DumpHandle(Mutex<Dump>);

#[pymethods]
impl DumpHandle {
    #[new]
    #[pyo3(signature = (*, first_seq, last_seq, count, include_idle_ticks, is_raw))]
    fn new(first_seq: u64, last_seq: u64, count: u64, include_idle_ticks: bool, is_raw: bool) -> Self {
        Self(Mutex::new(Dump::new(Selection { first_seq, last_seq, count, include_idle_ticks, is_raw })))
    }

    fn new_headers(&self, py: Python<'_>, blocks: Buffer<'_, u8>) -> PyResult<Vec<Header>> {
        let blocks = &*blocks;
        detached(py, || {
            let (dump, mut headers) = (lock(&self.0), BTreeSet::new());
            for message in split(blocks).map_while(messages).flatten() {
                dump.find_new_headers(&message, &mut headers);
            }
            Ok(Vec::from_iter(headers))
        })
    }

    fn add_layout(&self, header: Header, name: String, fields: Vec<FieldLayout>, suffix: String) -> PyResult<()> {
        let fields = fields.into_iter().map(field).collect::<PyResult<_>>()?;
        lock(&self.0).add_layout(header, Layout { name, fields, suffix });
        Ok(())
    }

    fn write(&self, py: Python<'_>, blocks: Buffer<'_, u8>, replica: Option<&ReplicaHandle>) -> PyResult<()> {
        let blocks = &*blocks;
        let Some(replica) = replica else {
            return detached(py, || {
                let mut dump = lock(&self.0);
                split(blocks).try_for_each(|block| {
                    messages_of(block).map(|messages| messages.iter().for_each(|message| dump.write(message, &[])))
                })
            });
        };
        replica.call(py, |replica| {
            let mut dump = lock(&self.0);
            for block in split(blocks) {
                let mut messages = messages_of(block)?.into_iter();
                apply_block(replica, block, |_, replica| {
                    if let Some(message) = messages.next() {
                        dump.write(&message, replica.events());
                    }
                })?;
            }
            Ok(())
        })
    }

    fn take(&self) -> (Vec<u8>, Vec<(usize, Vec<u8>)>) {
        let lines = lock(&self.0).take();
        (lines.text, lines.undecoded)
    }

    #[getter]
    fn written(&self) -> u64 {
        lock(&self.0).written
    }

    #[getter]
    fn last_written(&self) -> u64 {
        lock(&self.0).last_written
    }
}

#[pymodule(submodule)]
pub mod dump {
    #[pymodule_export]
    use super::DumpHandle;
}
