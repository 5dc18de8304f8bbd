//! `seriatim._core.peer_tls`: TLS for the peer service's TCP.

use pyo3::prelude::*;

#[pymodule(submodule)]
pub mod peer_tls {
    use crate::python::buffer::{Buffer, BufferMut};
    use crate::python::call::lock;
    use cluster_io::peers::{self, tcp::TlsStream};
    use pyo3::exceptions::PyValueError;
    use pyo3::prelude::*;
    use std::io::{Error, ErrorKind, Result};
    use std::net::TcpStream;
    use std::os::fd::{FromRawFd, RawFd};
    use std::sync::Mutex;

    #[pyclass(frozen, module = "seriatim._core.peer_tls")]
    pub struct Credentials(peers::Credentials);

    #[pymethods]
    impl Credentials {
        #[new]
        fn new(ca_pem: &[u8], chain_pem: &[u8], key_pem: &[u8]) -> PyResult<Self> {
            let parsed = peers::Credentials::parse(ca_pem, chain_pem, key_pem, true);
            parsed.map(Self).map_err(|error| PyValueError::new_err(error.message))
        }
    }

    #[pyclass(frozen, module = "seriatim._core.peer_tls")]
    pub struct Stream(Mutex<Option<TlsStream>>);

    impl Stream {
        fn run<T: Send>(&self, py: Python<'_>, call: impl FnOnce(&mut TlsStream) -> Result<T> + Send) -> Result<T> {
            let closed = || Error::new(ErrorKind::ConnectionAborted, "the connection was closed");
            py.detach(|| call(lock(&self.0).as_mut().ok_or_else(closed)?))
        }
    }

    #[pymethods]
    impl Stream {
        #[new]
        fn new(fd: RawFd, credentials: Option<PyRef<'_, Credentials>>, server_name: Option<String>) -> Result<Self> {
            // SAFETY: the caller has detached the descriptor from an open socket, so it has no other owner.
            let socket = unsafe { TcpStream::from_raw_fd(fd) };
            let stream = match (credentials, server_name) {
                (Some(credentials), Some(name)) => TlsStream::connect(socket, &credentials.0, name),
                (Some(credentials), None) => TlsStream::accept(socket, &credentials.0),
                (None, _) => TlsStream::connect_anonymously(socket),
            };
            Ok(Self(Mutex::new(Some(stream?))))
        }

        fn handshake(&self, py: Python<'_>) -> Result<([u8; 32], Vec<Vec<u8>>)> {
            self.run(py, |stream| {
                let binding = stream.handshake()?;
                Ok((binding, stream.tls.peer_certificates().unwrap_or_default().iter().map(|it| it.to_vec()).collect()))
            })
        }

        fn read(&self, py: Python<'_>, mut buffer: BufferMut<'_, u8>) -> Result<usize> {
            let buffer = &mut *buffer;
            self.run(py, |stream| stream.read(buffer))
        }

        fn write(&self, py: Python<'_>, data: Buffer<'_, u8>) -> Result<usize> {
            let data = &*data;
            self.run(py, |stream| stream.write(data))
        }

        fn wants_write(&self) -> bool {
            lock(&self.0).as_ref().is_some_and(|stream| stream.tls.wants_write())
        }

        fn close(&self) {
            lock(&self.0).take();
        }

        fn shutdown(&self) {
            lock(&self.0).iter().for_each(TlsStream::shutdown);
        }
    }
}
