//! `seriatim._core.crc`: the CRC-32C checksum.

use pyo3::prelude::*;

#[pymodule(submodule)]
pub mod crc {
    use crate::python::buffer::Buffer;
    use pyo3::prelude::*;

    #[pyfunction]
    #[pyo3(name = "crc32c", signature = (data, previous = 0, /))]
    fn checksum(data: Buffer<'_, u8>, previous: u32) -> u32 {
        crc32c::crc32c_append(previous, &data)
    }
}
