//! TLS for clients: [`ServerTls`] holds the venue's certificate, and [`Tls`] encrypts one connection.
#![allow(
    deprecated,
    reason = "ring lacks post-quantum algorithms, but builds in seconds; the alternative takes minutes"
)]

use mio::net::TcpStream;
use rustls::crypto::ring::default_provider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ServerConfig, ServerConnection};
use sequencer_io::error::{Code, Error};
use std::collections::BTreeMap;
use std::fmt::Display;
use std::io::{ErrorKind, Read, Result, Write};
use std::os::fd::{AsRawFd, RawFd};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use x509::verifier::Verifier;

/// Maximum bytes of encrypted output buffered for a client that does not read.
const BUFFER_BYTES: usize = 64 * 1024;

/// The certificate chain (leaf first), its key, and optional client authorities, as PEM. With authorities, each client
/// needs a certificate that one of them has signed.
pub type Pems = (Vec<u8>, Vec<u8>, Option<Vec<u8>>);
type Chain = Vec<CertificateDer<'static>>;

#[derive(Clone)]
struct Settings {
    config: Arc<ServerConfig>,
    verifier: Option<Arc<Verifier>>,
}

impl Settings {
    fn new((chain, key, authorities): &Pems) -> std::result::Result<Self, Error> {
        let verifier =
            authorities.as_deref().map(Verifier::new).transpose().map_err(tls_error("the CA file"))?.map(Arc::new);
        let builder = ServerConfig::builder_with_provider(Arc::new(default_provider()))
            .with_safe_default_protocol_versions()
            .map_err(tls_error("the protocol"))?;
        let builder = match verifier.clone() {
            None => builder.with_no_client_auth(),
            Some(verifier) => builder.with_client_cert_verifier(verifier),
        };
        let key = PrivateKeyDer::from_pem_slice(key).map_err(tls_error("the key"))?;
        let config = builder.with_single_cert(parse_certificates(chain, "the certificate")?, key);
        let mut config = config.map_err(tls_error("the certificate with its key"))?;
        // Tickets arrive after the handshake. An OpenSSL client that reads them in one thread while it writes in
        // another, as Python's `websockets.sync` does, can lose its first request.
        config.send_tls13_tickets = 0;
        Ok(Self { config: Arc::new(config), verifier })
    }

    fn trusts(&self, chain: &Chain) -> bool {
        self.verifier.as_ref().is_none_or(|verifier| verifier.trusts(chain))
    }
}

fn tls_error<E: Display>(subject: &str) -> impl Fn(E) -> Error {
    move |error| Error::new(Code::InvalidArgument, format!("{subject} cannot be used for TLS: {error}"))
}

fn parse_certificates(pem: &[u8], subject: &str) -> std::result::Result<Chain, Error> {
    let parsed: std::result::Result<Chain, _> = CertificateDer::pem_slice_iter(pem).collect();
    let parsed = parsed.map_err(tls_error(subject))?;
    if parsed.is_empty() { Err(tls_error(subject)("it contains no PEM certificate")) } else { Ok(parsed) }
}

/// A client that has completed its handshake.
struct Client {
    socket: RawFd,
    chain: Chain,
    is_revoked: AtomicBool,
}

struct Shared {
    settings: Settings,
    clients: BTreeMap<RawFd, Arc<Client>>,
}

/// The TLS settings of a gateway's ports, which any thread may replace. A connection takes the lock only when it opens
/// and closes.
pub struct ServerTls(Mutex<Shared>);

impl ServerTls {
    /// Parses and checks the settings.
    pub fn new(pems: &Pems) -> std::result::Result<Arc<Self>, Error> {
        Ok(Arc::new(Self(Mutex::new(Shared { settings: Settings::new(pems)?, clients: BTreeMap::new() }))))
    }

    /// Uses these settings for new connections, and closes existing ones whose certificates are no longer trusted. On
    /// an error, nothing changes.
    pub fn replace(&self, pems: &Pems) -> std::result::Result<(), Error> {
        let settings = Settings::new(pems)?;
        self.lock().settings = settings.clone();
        let clients: Vec<_> = self.lock().clients.values().cloned().collect();
        for client in clients.iter().filter(|client| !settings.trusts(&client.chain)) {
            client.is_revoked.store(true, Ordering::Release);
            let shared = self.lock();
            if shared.clients.get(&client.socket).is_some_and(|open| Arc::ptr_eq(open, client)) {
                // SAFETY: the socket is open, because a connection leaves `clients` before closing its socket, and the
                // lock is held. The shutdown wakes the connection's agent.
                unsafe { libc::shutdown(client.socket, libc::SHUT_RDWR) };
            }
        }
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, Shared> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The encryption of one connection. It must be dropped before its socket.
pub(crate) struct Tls {
    connection: ServerConnection,
    server: Arc<ServerTls>,
    /// The configuration with which the handshake began.
    config: Arc<ServerConfig>,
    client: Option<Arc<Client>>,
}

impl Drop for Tls {
    fn drop(&mut self) {
        if let Some(client) = &self.client {
            self.server.lock().clients.remove(&client.socket);
        }
    }
}

impl Tls {
    pub fn new(server: &Arc<ServerTls>) -> Option<Self> {
        let config = Arc::clone(&server.lock().settings.config);
        let mut connection = ServerConnection::new(Arc::clone(&config)).ok()?;
        connection.set_buffer_limit(Some(BUFFER_BYTES));
        Some(Self { connection, server: Arc::clone(server), config, client: None })
    }

    /// Registers the client after its handshake, during which the settings may have been replaced.
    #[cold]
    fn register(&mut self, socket: RawFd) {
        let chain = self.connection.peer_certificates().unwrap_or_default().to_vec();
        let mut shared = self.server.lock();
        let is_revoked = !Arc::ptr_eq(&self.config, &shared.settings.config) && !shared.settings.trusts(&chain);
        let client = Arc::new(Client { socket, chain, is_revoked: is_revoked.into() });
        shared.clients.insert(socket, Arc::clone(&client));
        self.client = Some(client);
    }

    /// Sends `close_notify` once, as RFC 8446, 6.1 requires before the socket is shut down.
    pub fn close(&mut self, socket: &mut TcpStream) {
        self.connection.send_close_notify();
        self.flush(socket).ok(); // the client may be gone
    }

    /// Reads like a socket: 0 at the end, `WouldBlock` without data. `InvalidData` reports the client's protocol error.
    pub fn read(&mut self, socket: &mut TcpStream, bytes: &mut [u8]) -> Result<usize> {
        loop {
            if self.client.as_ref().is_some_and(|client| client.is_revoked.load(Ordering::Acquire)) {
                return Err(std::io::Error::new(ErrorKind::InvalidData, "its certificate is no longer trusted"));
            }
            match self.connection.reader().read(bytes) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                read => return read,
            }
            if self.connection.read_tls(socket)? == 0 {
                return Ok(0);
            }
            let processed = self.connection.process_new_packets();
            self.flush(socket)?; // the handshake, or an alert
            processed.map_err(|error| std::io::Error::new(ErrorKind::InvalidData, error))?;
            if self.client.is_none() && !self.connection.is_handshaking() {
                self.register(socket.as_raw_fd());
            }
        }
    }

    /// Encrypts and sends as many bytes as fit into the buffer.
    pub fn write(&mut self, socket: &mut TcpStream, bytes: &[u8]) -> Result<usize> {
        let written = self.connection.writer().write(bytes)?;
        self.flush(socket)?;
        if written == 0 && !bytes.is_empty() { Err(ErrorKind::WouldBlock.into()) } else { Ok(written) }
    }

    /// Writes as much encrypted output as the socket accepts.
    pub fn flush(&mut self, socket: &mut TcpStream) -> Result<()> {
        while self.connection.wants_write() {
            match self.connection.write_tls(socket) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(()),
                written => written?,
            };
        }
        Ok(())
    }

    /// Returns true if encrypted output is buffered.
    pub fn has_pending_output(&self) -> bool {
        self.connection.wants_write()
    }
}
