//! Position arithmetic, for readers of the event log and for backtests.

use crate::python::buffer::{Buffer, row_bytes};
use engine::Recipient;
use engine::position::{CostBasis, position_change, signed_lots};
use engine::rows::EventRow;
use pyo3::exceptions::PyOverflowError;
use pyo3::prelude::*;
use pyo3::types::PyByteArray;

/// The `lots`, `cost` and `paid` of a [`CostBasis`].
type BasisFields = (i128, i128, i128);

#[pyfunction]
pub fn add_trade(basis: BasisFields, side: u8, quantity: i64, price: i64) -> PyResult<BasisFields> {
    let (lots, cost, paid) = basis;
    let trade = CostBasis::of_trade(signed_lots(side.into(), quantity), price);
    let basis = CostBasis { lots, cost, paid }.after(trade);
    let basis = basis.ok_or_else(|| PyOverflowError::new_err("the cost of a position exceeds 128 bits"))?;
    Ok((basis.lots, basis.cost, basis.paid))
}

#[pyfunction]
pub fn trade_sides<'py>(
    py: Python<'py>,
    events: Buffer<'_, EventRow>,
) -> (Bound<'py, PyByteArray>, Bound<'py, PyByteArray>) {
    let matched = events.iter().filter(|event| event.is_two_sided() && event.order_id != 0);
    let both = |event: &EventRow| [Recipient::Owner, Recipient::Maker].map(|party| event.for_recipient(party));
    let sides = Vec::from_iter(matched.flat_map(both));
    (row_bytes(py, &sides), row_bytes(py, &Vec::from_iter(sides.iter().map(position_change))))
}
