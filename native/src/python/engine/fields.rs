//! Shared by the bindings that read snapshots and return the plain values from which Python builds its dataclasses.

use crate::python::call::catch_panic;
use engine::command::Instrument;
use engine::snapshot;
use pyo3::prelude::*;

pyo3::import_exception!(seriatim.engine.errors, SnapshotError);

/// Builds a `dict` of keyword arguments, and returns early if that fails.
macro_rules! keywords {
    ($py:expr; $($name:ident: $value:expr),+ $(,)?) => {{
        let dict = pyo3::types::PyDict::new($py);
        $(dict.set_item(pyo3::intern!($py, stringify!($name)), $value)?;)+
        dict
    }};
}
pub(super) use keywords;

/// An instrument's id and symbol, and the mantissa and exponent of its tick size and of its lot size.
pub type TermsFields = (u32, [u8; 16], i64, i8, i64, i8);

/// Runs a parser without the GIL, and raises its error as `SnapshotError`.
pub fn parse<T: Send>(
    py: Python<'_>,
    bytes: &[u8],
    parser: impl FnOnce(&[u8]) -> Result<T, snapshot::SnapshotError> + Send,
) -> PyResult<T> {
    py.detach(|| catch_panic(|| Ok(parser(bytes)?))).map_err(|error| SnapshotError::new_err(error.message))
}

pub fn terms_fields(terms: &Instrument) -> TermsFields {
    let Instrument { id, symbol, tick_size: tick, lot_size: lot } = *terms;
    (id, symbol, tick.mantissa, tick.exponent, lot.mantissa, lot.exponent)
}

/// Decodes a zero-padded name as Latin-1, which cannot fail.
pub fn name_text(padded: &[u8]) -> String {
    let length = padded.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    padded[..length].iter().copied().map(char::from).collect()
}
