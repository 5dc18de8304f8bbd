//! A member's TLS settings: version 1.3 only, certificates on both sides, no resumption.

use super::PeersConfig;
use super::certificates::{Identity, certificate_name};
use aeron_tls::settings::{certificates, client_builder, provider, roots, server_builder};
use cluster::config::{ClusterId, MemberId};
use rustls::client::danger::ServerCertVerifier;
use rustls::client::{Resumption, WebPkiServerVerifier};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::ClientCertVerifier;
use rustls::{ClientConfig, ServerConfig};
use sequencer_io::error::{Code, Error};
use std::fmt::Display;
use std::sync::Arc;

/// The settings for both ends of a connection.
pub struct Credentials {
    pub(super) client: Arc<ClientConfig>,
    pub(super) server: Arc<ServerConfig>,
    clients: Arc<dyn ClientCertVerifier>,
}

impl Credentials {
    /// Parses the PEM texts, and checks that the peers would accept the certificate.
    pub fn new(config: &PeersConfig) -> Result<Self, Error> {
        let roots = roots(&config.ca_pem).map_err(invalid("the CA file"))?;
        let chain = certificates(&config.certificate_pem).map_err(invalid("the member's certificate"))?;
        let key = PrivateKeyDer::from_pem_slice(&config.key_pem).map_err(invalid("the member's key"))?;

        let servers = WebPkiServerVerifier::builder_with_provider(Arc::clone(&roots), provider());
        let servers = servers.build().map_err(invalid("the CA file"))?;
        let name = server_name(&config.cluster, config.id);
        let verified = servers.verify_server_cert(&chain[0], &chain[1..], &name, &[], UnixTime::now());
        verified.map_err(invalid(&format!("the certificate given for member {}", config.id)))?;
        let mut client = client_builder()
            .with_webpki_verifier(servers)
            .with_client_auth_cert(chain.clone(), key.clone_key())
            .map_err(invalid("the member's key"))?;
        client.resumption = Resumption::disabled();

        let clients = WebPkiClientVerifier::builder_with_provider(roots, provider());
        let clients = clients.build().map_err(invalid("the CA file"))?;
        let mut server = server_builder()
            .with_client_cert_verifier(Arc::clone(&clients))
            .with_single_cert(chain, key)
            .map_err(invalid("the member's key"))?;
        server.send_tls13_tickets = 0;
        Ok(Self { client: Arc::new(client), server: Arc::new(server), clients })
    }

    /// Like [`Credentials::new`], from the authority, the certificate and the key.
    pub fn of_member(cluster: ClusterId, id: MemberId, pems: [Vec<u8>; 3]) -> Result<Self, Error> {
        let [ca_pem, certificate_pem, key_pem] = pems;
        Self::new(&PeersConfig { cluster, id, endpoints: Vec::new(), ca_pem, certificate_pem, key_pem })
    }

    /// Returns true if a dialer with this chain would be accepted now.
    pub(super) fn trusts(&self, chain: &[CertificateDer]) -> bool {
        chain
            .split_first()
            .is_some_and(|(leaf, rest)| self.clients.verify_client_cert(leaf, rest, UnixTime::now()).is_ok())
    }
}

/// Checks that peers which trust `ca_pem` would accept a member's identity.
pub fn check_identity(cluster: ClusterId, id: MemberId, ca_pem: &[u8], identity: &Identity) -> Result<(), Error> {
    let (certificate_pem, key_pem) = (identity.certificate_pem.clone().into(), identity.key_pem.clone().into());
    Credentials::of_member(cluster, id, [ca_pem.into(), certificate_pem, key_pem]).map(drop)
}

/// Returns the name that a member's certificate must hold.
pub fn server_name(cluster: &ClusterId, member: MemberId) -> ServerName<'static> {
    certificate_name(cluster, member).try_into().expect("digits and letters form a DNS name")
}

fn invalid<E: Display>(subject: &str) -> impl Fn(E) -> Error {
    move |error| {
        let advice = "Use the files that `seriatim cluster init` wrote for this member";
        Error::new(Code::InvalidArgument, format!("{subject} cannot be used: {error}. {advice}"))
    }
}
