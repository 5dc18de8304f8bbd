//! `seriatim._core.tls`: TLS tunnels over Aeron, and their certificates.

use pyo3::prelude::*;

#[pymodule(submodule)]
pub mod tls {
    use crate::python::buffer::Buffer;
    use crate::python::call::lock;
    use aeron_tls::settings::{self, Authorities};
    use aeron_tls::tunnel;
    use cluster_io::peers::certificates::{generate_venue_authority, issue_server};
    use pyo3::exceptions::PyValueError;
    use pyo3::prelude::*;
    use pyo3::types::PyBytes;
    use std::ffi::CStr;
    use std::sync::{Arc, Mutex};

    #[pymodule_export]
    const REQUIRED: &CStr = tunnel::REQUIRED;
    #[pymodule_export]
    const NOT_OFFERED: &CStr = tunnel::NOT_OFFERED;
    #[pymodule_export]
    const BROKEN: &CStr = tunnel::BROKEN;

    fn invalid(error: impl ToString) -> PyErr {
        PyValueError::new_err(error.to_string())
    }

    #[pyclass(frozen, module = "seriatim._core.tls")]
    pub struct ServerCertificate(pub settings::ServerCertificate);

    #[pymethods]
    impl ServerCertificate {
        #[new]
        fn new(chain_pem: &[u8], key_pem: &[u8]) -> PyResult<Self> {
            settings::ServerCertificate::new(chain_pem, key_pem).map(Self).map_err(invalid)
        }

        fn replace(&self, other: &Self) {
            self.0.replace(&other.0);
        }
    }

    #[pyclass(frozen, module = "seriatim._core.tls")]
    pub struct Tunnel(pub Arc<Mutex<tunnel::Tunnel>>);

    impl Tunnel {
        fn of(tunnel: tunnel::Tunnel) -> Self {
            Self(Arc::new(Mutex::new(tunnel)))
        }
    }

    #[pymethods]
    impl Tunnel {
        #[staticmethod]
        fn connect(ca_pem: &[u8], channel: &str, stream_id: i32) -> PyResult<Self> {
            let authorities = Authorities::new(ca_pem).map_err(invalid)?;
            tunnel::Tunnel::connect(&authorities, channel, stream_id).map(Self::of).map_err(invalid)
        }

        #[staticmethod]
        fn accept(certificate: &ServerCertificate, hello: &[u8]) -> PyResult<Self> {
            tunnel::Tunnel::accept(&certificate.0, hello).map(Self::of).map_err(invalid)
        }

        fn response_stream(&self) -> (String, i32) {
            let tunnel = lock(&self.0);
            let (channel, stream_id) = tunnel.response_stream();
            (String::from_utf8_lossy(channel).into(), stream_id)
        }

        fn offer(&self, message: Buffer<'_, u8>, packet_bytes_max: usize) -> bool {
            lock(&self.0).offer(&message, packet_bytes_max)
        }

        fn packet<'py>(&self, py: Python<'py>, bytes_max: usize) -> Option<Bound<'py, PyBytes>> {
            lock(&self.0).packet(bytes_max).map(|packet| PyBytes::new(py, packet))
        }

        fn sent(&self) {
            lock(&self.0).sent();
        }

        fn receive<'py>(&self, py: Python<'py>, packet: Buffer<'_, u8>) -> PyResult<Vec<Bound<'py, PyBytes>>> {
            let mut messages = Vec::new();
            let mut take = |message: &[u8]| {
                messages.push(PyBytes::new(py, message));
                true
            };
            lock(&self.0).receive(&packet, &mut take).map_err(invalid)?;
            Ok(messages)
        }
    }

    #[pyfunction]
    fn is_packet(message: &[u8]) -> bool {
        tunnel::is_packet(message)
    }

    #[pyfunction]
    fn generate_authority() -> PyResult<(String, String)> {
        generate_venue_authority().map(|identity| (identity.certificate_pem, identity.key_pem)).map_err(invalid)
    }

    #[pyfunction]
    fn issue(ca_key_pem: &str) -> PyResult<(String, String)> {
        issue_server(ca_key_pem).map(|identity| (identity.certificate_pem, identity.key_pem)).map_err(invalid)
    }
}
