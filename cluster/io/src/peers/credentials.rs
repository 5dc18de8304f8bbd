//! A member's TLS settings: version 1.3 only, certificates on both sides, no resumption.
#![allow(deprecated, reason = "ring lacks post-quantum algorithms; see `gateways/io/src/tls.rs`")]

use super::PeersConfig;
use super::certificates::{Identity, certificate_name};
use cluster::config::{ClusterId, MemberId};
use rustls::client::danger::ServerCertVerifier;
use rustls::client::{Resumption, WebPkiServerVerifier};
use rustls::crypto::ring::default_provider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::version::TLS13;
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use sequencer_io::error::{Code, Error};
use std::fmt::Display;
use std::sync::Arc;

/// The settings for both ends of a connection.
pub struct Credentials {
    pub client: Arc<ClientConfig>,
    pub server: Arc<ServerConfig>,
}

impl Credentials {
    /// Parses the PEM texts, and checks that the peers would accept the certificate.
    pub fn new(config: &PeersConfig) -> Result<Self, Error> {
        let provider = Arc::new(default_provider());
        let mut roots = RootCertStore::empty();
        for authority in certificates(&config.ca_pem, "the CA file")? {
            roots.add(authority).map_err(invalid("the CA file"))?;
        }
        let roots = Arc::new(roots);
        let chain = certificates(&config.certificate_pem, "the member's certificate")?;
        let key = PrivateKeyDer::from_pem_slice(&config.key_pem).map_err(invalid("the member's key"))?;

        let servers = WebPkiServerVerifier::builder_with_provider(Arc::clone(&roots), Arc::clone(&provider));
        let servers = servers.build().map_err(invalid("the CA file"))?;
        let name = server_name(&config.cluster, config.id);
        let verified = servers.verify_server_cert(&chain[0], &chain[1..], &name, &[], UnixTime::now());
        verified.map_err(invalid(&format!("the certificate given for member {}", config.id)))?;
        let mut client = ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_protocol_versions(&[&TLS13])
            .map_err(invalid("TLS 1.3"))?
            .with_webpki_verifier(servers)
            .with_client_auth_cert(chain.clone(), key.clone_key())
            .map_err(invalid("the member's key"))?;
        client.resumption = Resumption::disabled();

        let clients = WebPkiClientVerifier::builder_with_provider(roots, Arc::clone(&provider));
        let mut server = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&TLS13])
            .map_err(invalid("TLS 1.3"))?
            .with_client_cert_verifier(clients.build().map_err(invalid("the CA file"))?)
            .with_single_cert(chain, key)
            .map_err(invalid("the member's key"))?;
        server.send_tls13_tickets = 0;
        Ok(Self { client: Arc::new(client), server: Arc::new(server) })
    }
}

/// Checks that peers which trust `ca_pem` would accept a member's identity.
pub fn check_identity(cluster: ClusterId, id: MemberId, ca_pem: &[u8], identity: &Identity) -> Result<(), Error> {
    let (certificate_pem, key_pem) = (identity.certificate_pem.clone().into(), identity.key_pem.clone().into());
    let config = PeersConfig { cluster, id, endpoints: Vec::new(), ca_pem: ca_pem.into(), certificate_pem, key_pem };
    Credentials::new(&config).map(drop)
}

/// Returns the name that a member's certificate must hold.
pub fn server_name(cluster: &ClusterId, member: MemberId) -> ServerName<'static> {
    certificate_name(cluster, member).try_into().expect("digits and letters form a DNS name")
}

fn certificates(pem: &[u8], subject: &str) -> Result<Vec<CertificateDer<'static>>, Error> {
    let parsed = CertificateDer::pem_slice_iter(pem).collect::<Result<Vec<_>, _>>().map_err(invalid(subject))?;
    if parsed.is_empty() { Err(invalid(subject)("it contains no PEM certificate")) } else { Ok(parsed) }
}

fn invalid<E: Display>(subject: &str) -> impl Fn(E) -> Error {
    move |error| {
        let advice = "Use the files that `seriatim cluster init` wrote for this member";
        Error::new(Code::InvalidArgument, format!("{subject} cannot be used: {error}. {advice}"))
    }
}
