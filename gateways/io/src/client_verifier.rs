//! Verifies client certificates, including two forms that `openssl` creates by default and that OpenSSL accepts:
//! X.509 version 1, and a leaf that is marked as a CA.
//!
//! webpki refuses both, so its checks run on a rewritten copy of the leaf. Only the issuer's signature is
//! checked against the original bytes.
#![allow(deprecated, reason = "ring lacks post-quantum algorithms; see `tls.rs`")]

use crate::tls::{parse_certificates, tls_error};
use crate::x509::RewrittenCertificate;
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::ring::default_provider;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{
    AlgorithmIdentifier, CertificateDer, InvalidSignature, SignatureVerificationAlgorithm, UnixTime,
};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, OtherError, RootCertStore, SignatureScheme};
use sequencer_io::error::Error;
use std::sync::Arc;
use webpki::{EndEntityCert, KeyUsage};

/// Verifies that one of the configured authorities has signed a client's certificate.
#[derive(Debug)]
pub struct ClientVerifier {
    roots: RootCertStore,
    subjects: Vec<DistinguishedName>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ClientVerifier {
    /// Parses the authorities from PEM.
    pub fn new(authorities: &[u8]) -> Result<Self, Error> {
        let mut roots = RootCertStore::empty();
        for authority in parse_certificates(authorities, "the CA file")? {
            roots.add(authority).map_err(tls_error("a CA certificate"))?;
        }
        Ok(Self { subjects: roots.subjects(), roots, algorithms: default_provider().signature_verification_algorithms })
    }

    /// Returns true if a chain, leaf first, is valid now.
    pub fn trusts(&self, chain: &[CertificateDer]) -> bool {
        chain.split_first().is_some_and(|(leaf, rest)| self.verify_client_cert(leaf, rest, UnixTime::now()).is_ok())
    }

    /// Like [`ClientVerifier::trusts`], for a chain in PEM.
    pub fn trusts_pem(&self, chain: &[u8]) -> bool {
        parse_certificates(chain, "the chain").is_ok_and(|chain| self.trusts(&chain))
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.subjects
    }

    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        let leaf = rewrite(leaf)?;
        let (body, signed_body) = (leaf.body.as_slice(), leaf.signed_body.as_slice());
        let wrapped: Vec<_> = self
            .algorithms
            .all
            .iter()
            .map(|&algorithm| OriginalBodyVerifier { algorithm, body, signed_body })
            .collect();
        let algorithms: Vec<_> = wrapped.iter().map(|each| each as &dyn SignatureVerificationAlgorithm).collect();
        EndEntityCert::try_from(&leaf.certificate)
            .map_err(certificate_error)?
            .verify_for_usage(&algorithms, &self.roots.roots, intermediates, now, KeyUsage::client_auth(), None, None)
            .map_err(certificate_error)?;
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, &rewrite(leaf)?.certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, &rewrite(leaf)?.certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

fn rewrite(leaf: &[u8]) -> Result<RewrittenCertificate, CertificateError> {
    RewrittenCertificate::new(leaf).ok_or(CertificateError::BadEncoding)
}

/// Chooses the error, and with it the alert that the client receives.
fn certificate_error(error: webpki::Error) -> CertificateError {
    match error {
        webpki::Error::UnknownIssuer => CertificateError::UnknownIssuer,
        webpki::Error::CertExpired { .. } => CertificateError::Expired,
        webpki::Error::CertNotValidYet { .. } => CertificateError::NotValidYet,
        webpki::Error::InvalidSignatureForPublicKey => CertificateError::BadSignature,
        other => CertificateError::Other(OtherError(Arc::new(other))),
    }
}

/// An algorithm that checks the signature of the rewritten `body` against `signed_body`. An attacker gains nothing by
/// presenting an intermediate with that body: without basic constraints it cannot be an issuer.
#[derive(Debug)]
struct OriginalBodyVerifier<'a> {
    algorithm: &'static dyn SignatureVerificationAlgorithm,
    body: &'a [u8],
    signed_body: &'a [u8],
}

impl SignatureVerificationAlgorithm for OriginalBodyVerifier<'_> {
    fn verify_signature(&self, public_key: &[u8], message: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        let signed = if message == self.body { self.signed_body } else { message };
        self.algorithm.verify_signature(public_key, signed, signature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        self.algorithm.public_key_alg_id()
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.algorithm.signature_alg_id()
    }
}
