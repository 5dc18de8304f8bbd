//! The load generator of `seriatim bench fix`.

use crate::python::buffer::BufferMut;
use crate::python::call::detached;
use fix::wire::write::CompIds;
use load::fix_client::{FixLoad, run};
use pyo3::prelude::*;
use std::net::{Ipv4Addr, TcpStream};
use std::time::Duration;

#[pyfunction]
pub(super) fn load_orders(
    py: Python,
    port: u16,
    comp_ids: (String, String),
    symbol: &str,
    window: u32,
    duration_ns: u64,
    mut latencies_ns: BufferMut<u32>,
) -> PyResult<(u64, u64, u64, u64)> {
    let socket = py.detach(|| TcpStream::connect((Ipv4Addr::LOCALHOST, port)))?;
    let [version, sender, target] = ["FIX.4.4", &comp_ids.0, &comp_ids.1].map(|text| text.as_bytes().into());
    let comp_ids = CompIds { version, sender, target, ..CompIds::default() };
    let (duration, latencies_ns) = (Duration::from_nanos(duration_ns), &mut *latencies_ns);
    let load = FixLoad { comp_ids, symbol: symbol.as_bytes(), window: window.into(), duration };
    let result = detached(py, || run(socket, &load, latencies_ns))?;
    Ok((result.commands, result.fills, result.elapsed_ns, result.latencies))
}

#[pyfunction]
pub(super) fn time_tcp_echo(py: Python, duration_ns: u64) -> PyResult<Vec<u64>> {
    Ok(py.detach(|| load::tcp_echo::run(Duration::from_nanos(duration_ns)))?)
}
