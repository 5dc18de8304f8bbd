//! TLS for the peer service. No call blocks: the caller waits for the socket after `WouldBlock`.

use super::Credentials;
use aeron_tls::settings::client_builder;
use rustls::client::Resumption;
use rustls::{ClientConnection, Connection, ServerConnection};
use std::io::{BufReader, Error, ErrorKind, Read, Result, Write};
use std::net::{Ipv4Addr, Shutdown, TcpStream};
use std::sync::Arc;
use x509::verifier::{Verifier, explain};

/// rustls alone would read 4 KiB per system call.
const READ_BYTES: usize = 64 << 10;
/// The label of RFC 9266.
const BINDING_LABEL: &[u8] = b"EXPORTER-Channel-Binding";

/// One end of a connection. A refused certificate is `PermissionDenied`, and any other TLS error `InvalidData`.
pub struct TlsStream {
    /// The connection, for its state and its certificates.
    pub tls: Connection,
    socket: BufReader<TcpStream>,
}

impl TlsStream {
    /// Begins a server's handshake.
    pub fn accept(socket: TcpStream, credentials: &Credentials) -> Result<Self> {
        Self::new(socket, ServerConnection::new(credentials.server.clone()).map_err(tls_error)?.into())
    }

    /// Begins a client's handshake with the server that has this name.
    pub fn connect(socket: TcpStream, credentials: &Credentials, name: String) -> Result<Self> {
        let name = name.try_into().map_err(Error::other)?;
        Self::new(socket, ClientConnection::new(credentials.client.clone(), name).map_err(tls_error)?.into())
    }

    /// Begins a handshake without a certificate. The caller must authenticate the server afterwards.
    pub fn connect_anonymously(socket: TcpStream) -> Result<Self> {
        let builder = client_builder().dangerous().with_custom_certificate_verifier(Arc::new(Verifier::deferred()));
        let mut config = builder.with_no_client_auth();
        config.resumption = Resumption::disabled();
        let tls = ClientConnection::new(Arc::new(config), Ipv4Addr::UNSPECIFIED.into());
        Self::new(socket, tls.map_err(tls_error)?.into())
    }

    fn new(socket: TcpStream, tls: Connection) -> Result<Self> {
        socket.set_nonblocking(true)?;
        socket.set_nodelay(true)?;
        Ok(Self { tls, socket: BufReader::with_capacity(READ_BYTES, socket) })
    }

    /// Completes the handshake, and returns a secret that only the two ends of this connection share.
    pub fn handshake(&mut self) -> Result<[u8; 32]> {
        self.flush()?;
        while self.tls.is_handshaking() {
            self.receive()?;
            self.flush()?;
        }
        self.tls.export_keying_material([0; 32], BINDING_LABEL, None).map_err(tls_error)
    }

    /// Reads all that has arrived and fits.
    pub fn read(&mut self, buffer: &mut [u8]) -> Result<usize> {
        self.flush()?;
        let mut filled = 0;
        while filled < buffer.len() {
            let read = match self.tls.reader().read(&mut buffer[filled..]) {
                Ok(0) => break,
                Err(_) => self.receive().map(|()| 0),
                read => read,
            };
            match read {
                Ok(bytes) => filled += bytes,
                Err(_) if filled > 0 => break,
                error => return error,
            }
        }
        Ok(filled)
    }

    /// Encrypts and sends until the socket is full. Empty `bytes` only send what is buffered.
    pub fn write(&mut self, bytes: &[u8]) -> Result<usize> {
        self.flush()?;
        let mut taken = 0;
        while self.flush().is_ok() {
            match self.tls.writer().write(&bytes[taken..])? {
                0 => break,
                written => taken += written,
            }
        }
        Ok(taken)
    }

    /// Ends the connection, which wakes a thread that waits for its socket.
    pub fn shutdown(&self) {
        self.socket.get_ref().shutdown(Shutdown::Both).ok();
    }

    fn flush(&mut self) -> Result<()> {
        while self.tls.wants_write() {
            self.tls.write_tls(self.socket.get_mut())?;
        }
        Ok(())
    }

    fn receive(&mut self) -> Result<()> {
        if self.tls.read_tls(&mut self.socket)? == 0 {
            return Err(Error::new(ErrorKind::ConnectionReset, "the connection was closed"));
        }
        self.tls.process_new_packets().map(drop).map_err(|error| {
            self.flush().ok(); // the alert
            tls_error(error)
        })
    }
}

fn tls_error(error: rustls::Error) -> Error {
    let refusal = match &error {
        rustls::Error::InvalidCertificate(_) => format!("its certificate is not that member's: {}", explain(&error)),
        rustls::Error::AlertReceived(alert) => format!("it has refused this end's certificate: TLS alert {alert:?}"),
        _ => return Error::new(ErrorKind::InvalidData, format!("TLS: {error}")),
    };
    Error::new(ErrorKind::PermissionDenied, refusal)
}
