//! A member's TLS settings, for UDP and TCP: version 1.3 only, certificates on both sides, no resumption.

use super::PeersConfig;
use super::certificates::certificate_name;
use aeron_tls::settings::{certificates, client_builder, server_builder};
use cluster::config::{ClusterId, MemberId};
use rustls::client::Resumption;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, ServerConfig};
use sequencer_io::error::{Code, Error};
use std::fmt::Display;
use std::sync::Arc;
use x509::fields::Certificate;
use x509::verifier::Verifier;

/// The settings for both ends of a connection.
pub struct Credentials {
    pub(super) client: Arc<ClientConfig>,
    pub(super) server: Arc<ServerConfig>,
    verifier: Arc<Verifier>,
}

impl Credentials {
    /// Parses the PEM texts, and checks that the peers would accept the certificate.
    pub fn new(config: &PeersConfig) -> Result<Self, Error> {
        let credentials = Self::parse(&config.ca_pem, &config.certificate_pem, &config.key_pem, false)?;
        let checked =
            credentials.verifier.check(&config.certificate_pem, &certificate_name(&config.cluster, config.id));
        checked.map_err(invalid(&format!("the certificate given for member {}", config.id)))?;
        Ok(credentials)
    }

    /// Like [`Credentials::new`], from the authority, the certificate and the key.
    pub fn of_member(cluster: ClusterId, id: MemberId, pems: [Vec<u8>; 3]) -> Result<Self, Error> {
        let [ca_pem, certificate_pem, key_pem] = pems;
        Self::new(&PeersConfig { cluster, id, endpoints: Vec::new(), ca_pem, certificate_pem, key_pem })
    }

    /// Parses the PEM texts. With `admits_anonymous`, a client may omit its certificate.
    pub fn parse(ca: &[u8], chain: &[u8], key: &[u8], admits_anonymous: bool) -> Result<Self, Error> {
        let mut verifier = Verifier::new(ca).map_err(invalid("the CA file"))?;
        let chain = certificates(chain).map_err(invalid("the member's certificate"))?;
        let key = PrivateKeyDer::from_pem_slice(key).map_err(invalid("the member's key"))?;
        verifier.admits_anonymous = admits_anonymous;
        verifier.expiry_cutoff_s = Certificate::parse(&chain[0]).and_then(|own| Some(own.renewal?.1));
        let verifier = Arc::new(verifier);

        let mut client = client_builder()
            .dangerous()
            .with_custom_certificate_verifier(verifier.clone())
            .with_client_auth_cert(chain.clone(), key.clone_key())
            .map_err(invalid("the member's key"))?;
        client.resumption = Resumption::disabled();
        let mut server = server_builder()
            .with_client_cert_verifier(verifier.clone())
            .with_single_cert(chain, key)
            .map_err(invalid("the member's key"))?;
        server.send_tls13_tickets = 0;
        Ok(Self { client: Arc::new(client), server: Arc::new(server), verifier })
    }

    /// Returns true if a dialer with this chain would be accepted now.
    pub(super) fn trusts(&self, chain: &[CertificateDer]) -> bool {
        self.verifier.trusts(chain)
    }
}

/// Returns the name that a member's certificate must hold.
pub fn server_name(cluster: &ClusterId, member: MemberId) -> ServerName<'static> {
    certificate_name(cluster, member).try_into().expect("digits and letters form a DNS name")
}

fn invalid<E: Display>(subject: &str) -> impl Fn(E) -> Error {
    move |error| Error::new(Code::InvalidArgument, format!("{subject} cannot be used: {error}"))
}
