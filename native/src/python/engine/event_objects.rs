//! Creates event objects from `EVENT` rows. Python states which column each field comes from.

use crate::python::buffer::Buffer;
use crate::python::slots::Slots;
use engine::rows::EventRow;
use pyo3::IntoPyObjectExt;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::PyType;
use std::collections::BTreeMap;
use std::mem::offset_of;

const ROW_BYTES: usize = size_of::<EventRow>();
type Row = [u8; ROW_BYTES];

/// The fields of `seriatim.engine.event_rows._Field`.
#[derive(FromPyObject)]
struct Field {
    name: String,
    offset: usize,
    format: char,
    absent: Option<i64>,
    choices: Option<BTreeMap<u8, Py<PyAny>>>,
}

impl Field {
    #[inline]
    fn read<'py>(&self, py: Python<'py>, row: &Row) -> PyResult<Bound<'py, PyAny>> {
        fn bytes<const N: usize>(row: &Row, offset: usize) -> [u8; N] {
            *row[offset..].first_chunk().expect("the column lies within the row")
        }
        if let Some(choices) = &self.choices {
            let unknown = || PyValueError::new_err(format!("{} is not a valid {}", row[self.offset], self.name));
            return Ok(choices.get(&row[self.offset]).ok_or_else(unknown)?.bind(py).clone());
        }
        let value = match self.format {
            'B' => row[self.offset].into(),
            'H' => u16::from_le_bytes(bytes(row, self.offset)).into(),
            'I' => u32::from_le_bytes(bytes(row, self.offset)).into(),
            _ => i64::from_le_bytes(bytes(row, self.offset)),
        };
        match self.format {
            _ if self.absent == Some(value) => Ok(py.None().into_bound(py)),
            'L' | 'Q' if value < 0 => value.cast_unsigned().into_bound_py_any(py),
            _ => value.into_bound_py_any(py),
        }
    }
}

#[pyclass(frozen, module = "seriatim._core.engine")]
pub struct EventDecoder(BTreeMap<u8, (Slots, Vec<Field>)>);

#[pymethods]
impl EventDecoder {
    #[new]
    fn new(kinds: BTreeMap<u8, (Bound<PyType>, Vec<Field>)>) -> PyResult<Self> {
        let layouts = kinds.into_iter().map(|(kind, (class, fields))| {
            let names = Vec::from_iter(fields.iter().map(|field| &*field.name).chain(["_stamp"]));
            Ok((kind, (Slots::of(&class, &names)?, fields)))
        });
        layouts.collect::<PyResult<_>>().map(Self)
    }

    #[pyo3(signature = (row, /))]
    fn decode<'py>(&self, py: Python<'py>, row: Buffer<'py, u8>) -> PyResult<Option<Bound<'py, PyAny>>> {
        let row = Row::try_from(&*row).map_err(|_| PyValueError::new_err("expected an EVENT row"))?;
        let Some((slots, fields)) = self.0.get(&row[offset_of!(EventRow, kind)]) else { return Ok(None) };
        let event = slots.create(py, |event| {
            for (index, field) in fields.iter().enumerate() {
                event.set(index, field.read(py, &row)?);
            }
            let EventRow { seq, time_ns, number, .. } = EventRow::from_le_bytes(&row);
            event.set(fields.len(), (seq, time_ns, number).into_bound_py_any(py)?);
            Ok(())
        });
        event.map(Some)
    }
}
