//! TLS settings, and the certificates with which nodes and recorders identify themselves to clients.
#![allow(deprecated, reason = "ring lacks post-quantum algorithms; see `gateways/io/src/tls.rs`")]

use rustls::client::{Resumption, verify_server_name};
use rustls::crypto::CryptoProvider;
use rustls::crypto::ring::{cipher_suite, default_provider, kx_group};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::server::ParsedCertificate;
use rustls::version::TLS13;
use rustls::{ClientConfig, ConfigBuilder, RootCertStore, ServerConfig, WantsVerifier};
use std::sync::{Arc, Mutex, PoisonError};

/// The DNS name in the certificate of every node and recorder. It is never resolved: the authority identifies the
/// venue, whatever its addresses are.
pub const SERVER_NAME: &str = "venue.seriatim.invalid";

/// Returns the crypto provider, with the fastest cipher suite. There is only one key exchange group: given a choice, a
/// rustls server requests the slow P-384, at the cost of another round trip.
pub fn provider() -> Arc<CryptoProvider> {
    Arc::new(CryptoProvider {
        cipher_suites: vec![cipher_suite::TLS13_AES_128_GCM_SHA256],
        kx_groups: vec![kx_group::X25519],
        ..default_provider()
    })
}

/// Begins the settings of a TLS 1.3 client.
pub fn client_builder() -> ConfigBuilder<ClientConfig, WantsVerifier> {
    ClientConfig::builder_with_provider(provider()).with_protocol_versions(&[&TLS13]).expect("the suite is of TLS 1.3")
}

/// Begins the settings of a TLS 1.3 server.
pub fn server_builder() -> ConfigBuilder<ServerConfig, WantsVerifier> {
    ServerConfig::builder_with_provider(provider()).with_protocol_versions(&[&TLS13]).expect("the suite is of TLS 1.3")
}

/// Parses one or more certificates.
pub fn certificates(pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, String> {
    match CertificateDer::pem_slice_iter(pem).collect::<Result<Vec<_>, _>>() {
        Ok(parsed) if parsed.is_empty() => Err("it contains no PEM certificate".into()),
        Ok(parsed) => Ok(parsed),
        Err(_) => Err("it contains a damaged or incomplete PEM section".into()),
    }
}

/// Parses one or more certificate authorities.
pub fn roots(pem: &[u8]) -> Result<Arc<RootCertStore>, String> {
    let mut roots = RootCertStore::empty();
    for authority in certificates(pem)? {
        roots.add(authority).map_err(|error| error.to_string())?;
    }
    Ok(Arc::new(roots))
}

pub(crate) fn server_name() -> ServerName<'static> {
    SERVER_NAME.try_into().expect("it is a DNS name")
}

/// The certificate authorities that a client trusts.
#[derive(Clone, Debug)]
pub struct Authorities {
    pub(crate) config: Arc<ClientConfig>,
    pem: Arc<[u8]>,
}

impl PartialEq for Authorities {
    fn eq(&self, other: &Self) -> bool {
        self.pem == other.pem
    }
}

impl Authorities {
    /// Parses the authorities' PEM certificates.
    pub fn new(pem: &[u8]) -> Result<Self, String> {
        let mut config = client_builder().with_root_certificates(roots(pem)?).with_no_client_auth();
        config.resumption = Resumption::disabled();
        Ok(Self { config: Arc::new(config), pem: pem.into() })
    }
}

/// The certificate and key of a node or a recorder. Clones share it, so that another thread can replace it.
#[derive(Clone)]
pub struct ServerCertificate(Arc<Mutex<Arc<ServerConfig>>>);

impl ServerCertificate {
    /// Parses a chain, leaf first, and checks that the leaf has the [`SERVER_NAME`] and this key.
    pub fn new(chain_pem: &[u8], key_pem: &[u8]) -> Result<Self, String> {
        let chain = certificates(chain_pem)?;
        let leaf = ParsedCertificate::try_from(&chain[0]).map_err(|error| error.to_string())?;
        verify_server_name(&leaf, &server_name()).map_err(|_| format!("it is not issued for {SERVER_NAME}"))?;
        let key = PrivateKeyDer::from_pem_slice(key_pem).map_err(|_| "the key is not an unencrypted PEM key")?;
        let mut config = match server_builder().with_no_client_auth().with_single_cert(chain, key) {
            Err(rustls::Error::InconsistentKeys(_)) => return Err("the key belongs to another certificate".into()),
            config => config.map_err(|error| error.to_string())?,
        };
        config.send_tls13_tickets = 0;
        Ok(Self(Arc::new(Mutex::new(Arc::new(config)))))
    }

    /// Uses `other` for the handshakes from now on.
    pub fn replace(&self, other: &Self) {
        let config = other.current();
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = config;
    }

    pub(crate) fn current(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}
