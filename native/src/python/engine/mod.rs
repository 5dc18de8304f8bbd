//! `seriatim._core.engine`: the matching engine without a bus.

pub mod class;
mod event_objects;
mod fields;
pub mod order_state;
mod payloads;
mod position;
mod settings;

use pyo3::prelude::*;

#[pymodule(submodule)]
pub mod engine {
    use super::order_state::{OrderStateRow, apply_events};
    use crate::python::buffer::{Buffer, BufferMut};
    use crate::python::call::catch_panic;
    use engine::limits::COMMAND_BODY_BYTES_MAX;
    use engine::rows::{CommandRow, EventRow};
    use load::engine_timing::duration_ns;
    use pyo3::exceptions::PyValueError;
    use pyo3::prelude::*;
    use pyo3::types::PyBytes;

    #[pymodule_export]
    use super::class::EngineHandle;
    #[pymodule_export]
    use super::event_objects::EventDecoder;
    #[pymodule_export]
    use super::payloads::{read_credentials, read_customers, read_funds};
    #[pymodule_export]
    use super::position::{add_trade, trade_sides};
    #[pymodule_export]
    use super::settings::{
        engine_snapshot, replica_sessions, replica_settings, snapshot_order_totals, snapshot_sessions,
        snapshot_settings,
    };
    #[pymodule_export]
    use crate::python::slots::Slots;

    #[pymodule_export]
    const COST_SCALE: i128 = engine::position::COST_SCALE;
    #[pymodule_export]
    const LOGIC_VERSION: u32 = engine::LOGIC_VERSION;

    pyo3::import_exception!(seriatim.engine.errors, EngineError);

    #[pyfunction]
    fn encode_command<'py>(py: Python<'py>, row: Buffer<'_, CommandRow>) -> PyResult<Bound<'py, PyBytes>> {
        let row = row.first().ok_or_else(|| PyValueError::new_err("expected a COMMAND row"))?;
        let mut body = [0; COMMAND_BODY_BYTES_MAX];
        let length = engine::rows::encode_command(row, &mut body);
        Ok(PyBytes::new(py, &body[..length]))
    }

    #[pyfunction]
    fn apply_to_order_states(
        py: Python<'_>,
        mut states: BufferMut<'_, OrderStateRow>,
        events: Buffer<'_, EventRow>,
    ) -> PyResult<()> {
        let (states, events) = (&mut *states, &*events);
        let apply = || {
            apply_events(states, events);
            Ok(())
        };
        py.detach(|| catch_panic(apply)).map_err(|panic| {
            EngineError::new_err(format!("the stored state of an order is out of range: {}", panic.message))
        })
    }

    #[pyfunction]
    fn downgrade_events(mut events: BufferMut<'_, EventRow>, schema_version: u16) {
        events.iter_mut().for_each(|row| *row = engine::downgrade::downgrade_row(row, schema_version));
    }

    #[pyfunction]
    fn measure_clock(mut each_ns: BufferMut<'_, u32>) {
        each_ns.fill_with(|| duration_ns(|| ()));
    }
}
