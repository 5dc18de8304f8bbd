//! Verifies certificates, including two forms that `openssl` creates by default and that OpenSSL accepts:
//! X.509 version 1, and a leaf that is marked as a CA.
//!
//! webpki refuses both, so its checks run on a rewritten copy of the leaf. Only the issuer's signature is
//! checked against the original bytes.

use crate::fields::{Certificate, RewrittenCertificate};
use aeron_tls::settings::{certificates, roots};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_name;
use rustls::crypto::ring::default_provider;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{
    AlgorithmIdentifier, CertificateDer, InvalidSignature, ServerName, SignatureVerificationAlgorithm, UnixTime,
};
use rustls::server::ParsedCertificate;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, OtherError, RootCertStore, SignatureScheme};
use std::sync::Arc;
use webpki::{EndEntityCert, KeyUsage, VerifiedPath};

/// A leaf and three intermediates. Each costs another search for a path.
const IGNORED_EXPIRIES_MAX: usize = 4;

/// Verifies that a chain leads to one of the configured authorities, which need not be roots.
#[derive(Debug)]
pub struct Verifier {
    /// True if a client may omit its certificate.
    pub admits_anonymous: bool,
    /// Expiries from these Unix seconds on are ignored, so that a fast clock does not cut a node off from its peers.
    pub expiry_cutoff_s: Option<u64>,
    is_deferred: bool,
    roots: Arc<RootCertStore>,
    subjects: Vec<DistinguishedName>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    /// Parses the authorities from PEM.
    pub fn new(authorities: &[u8]) -> Result<Self, String> {
        let roots = roots(authorities)?;
        Ok(Self { subjects: roots.subjects(), roots, is_deferred: false, ..Self::deferred() })
    }

    /// Checks only that a server has the key of its certificate, for a client that authenticates it later.
    pub fn deferred() -> Self {
        Self {
            admits_anonymous: false,
            expiry_cutoff_s: None,
            is_deferred: true,
            roots: Arc::new(RootCertStore::empty()),
            subjects: Vec::new(),
            algorithms: default_provider().signature_verification_algorithms,
        }
    }

    /// Returns true if a client's chain, leaf first, is valid now.
    pub fn trusts(&self, chain: &[CertificateDer]) -> bool {
        self.verdict(chain) == Some(true)
    }

    /// Like [`Self::trusts`], but returns `None` if the chain uses a feature that webpki lacks. It reports every
    /// `dirName` constraint as violated.
    pub fn verdict(&self, chain: &[CertificateDer]) -> Option<bool> {
        let Some((leaf, rest)) = chain.split_first() else { return Some(false) };
        match self.verify(leaf, rest, UnixTime::now(), KeyUsage::client_auth()) {
            Err(CertificateError::Other(OtherError(other))) => match other.downcast_ref() {
                Some(
                    webpki::Error::NameConstraintViolation
                    | webpki::Error::UnsupportedCriticalExtension
                    | webpki::Error::UnsupportedSignatureAlgorithmContext(_)
                    | webpki::Error::UnsupportedSignatureAlgorithmForPublicKeyContext(_),
                ) => None,
                _ => Some(false),
            },
            verified => Some(verified.is_ok()),
        }
    }

    /// Checks that a chain is valid now for both ends of a connection between peers.
    pub fn check(&self, chain_pem: &[u8], name: &str) -> Result<(), String> {
        let (chain, now) = (certificates(chain_pem)?, UnixTime::now());
        if Certificate::parse(&chain[0]).is_some_and(|leaf| leaf.is_ca) {
            return Err("it is a CA certificate; issue it with basicConstraints=CA:FALSE, and put it first".into());
        }
        let name = ServerName::try_from(name).map_err(|error| error.to_string())?;
        let verified = self.verify_server_cert(&chain[0], &chain[1..], &name, &[], now);
        let verified = verified.and_then(|_| self.verify_client_cert(&chain[0], &chain[1..], now));
        verified.map(drop).map_err(|error| explain(&error))
    }

    fn verify(
        &self,
        leaf: &[u8],
        intermediates: &[CertificateDer],
        mut now: UnixTime,
        usage: KeyUsage,
    ) -> Result<(), CertificateError> {
        let leaf = rewrite(leaf)?;
        let (body, signed_body) = (leaf.body.as_slice(), leaf.signed_body.as_slice());
        let wrap = |&algorithm| OriginalBodyVerifier { algorithm, body, signed_body };
        let wrapped: Vec<_> = self.algorithms.all.iter().map(wrap).collect();
        let algorithms: Vec<_> = wrapped.iter().map(|each| each as &dyn SignatureVerificationAlgorithm).collect();
        let parsed = EndEntityCert::try_from(&leaf.certificate).map_err(certificate_error)?;
        let is_ignored = |expiry: UnixTime| self.expiry_cutoff_s.is_some_and(|cutoff_s| expiry.as_secs() >= cutoff_s);
        let roots = &self.roots.roots;
        for _ in 0..=IGNORED_EXPIRIES_MAX {
            match parsed.verify_for_usage(&algorithms, roots, intermediates, now, usage, None, Some(&check_issuers)) {
                Err(webpki::Error::CertExpired { not_after, .. }) if is_ignored(not_after) => now = not_after,
                verified => return verified.map(drop).map_err(certificate_error),
            }
        }
        Err(CertificateError::Expired)
    }
}

/// Returns the reason for which a peer's certificate is refused, and the remedy.
pub fn explain(error: &rustls::Error) -> String {
    let rustls::Error::InvalidCertificate(cause) = error else { return error.to_string() };
    String::from(match cause {
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            "its issuer is unknown; append any intermediate certificates to it, and list its authority in the CA file"
        }
        CertificateError::Expired => "it or its issuer has expired; renew it, or correct this machine's clock",
        CertificateError::NotValidYet => "it is not valid yet; wait until it is, or correct this machine's clock",
        CertificateError::InvalidPurpose => "it and its issuers must allow extendedKeyUsage=serverAuth,clientAuth",
        CertificateError::NotValidForNameContext { expected, .. } => {
            return format!("it lacks subjectAltName=DNS:{}", expected.to_str());
        }
        CertificateError::Other(OtherError(other)) => match other.downcast_ref() {
            Some(webpki::Error::NameConstraintViolation) => {
                "an issuer's name constraints must permit its DNS names (seriatim.invalid), and have no dirName"
            }
            Some(
                webpki::Error::UnsupportedSignatureAlgorithmContext(_)
                | webpki::Error::UnsupportedSignatureAlgorithmForPublicKeyContext(_),
            ) => {
                "its chain has an unsupported signature; use RSA with SHA-2 (PSS with a salt of the hash's length), \
                 P-256 or P-384 with SHA-256 or SHA-384, or Ed25519, or list its issuer in the CA file"
            }
            Some(webpki::Error::UnsupportedCriticalExtension) => {
                "its chain has an unsupported critical extension, such as a policy; if that is an issuer's, list the \
                 issuer in the CA file"
            }
            Some(webpki::Error::EndEntityUsedAsCa) => {
                "an issuer lacks basicConstraints=CA:TRUE or keyUsage=keyCertSign"
            }
            Some(webpki::Error::PathLenConstraintViolated) => "its chain is longer than an issuer's pathlen allows",
            _ => return other.to_string(),
        },
        _ => return cause.to_string(),
    })
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        if !self.is_deferred {
            self.verify(leaf, intermediates, now, KeyUsage::server_auth())?;
            verify_server_name(&ParsedCertificate::try_from(&rewrite(leaf)?.certificate)?, name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        ClientCertVerifier::verify_tls12_signature(self, message, leaf, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        ClientCertVerifier::verify_tls13_signature(self, message, leaf, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

impl ClientCertVerifier for Verifier {
    fn client_auth_mandatory(&self) -> bool {
        !self.admits_anonymous
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.subjects
    }

    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        self.verify(leaf, intermediates, now, KeyUsage::client_auth())?;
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

/// webpki omits this step of RFC 5280, 6.1.4.
fn check_issuers(path: &VerifiedPath<'_>) -> Result<(), webpki::Error> {
    let mut issuers = path.intermediate_certificates().map(|issuer| Certificate::parse(&issuer.der()));
    issuers.all(|issuer| issuer.is_some_and(|it| it.may_sign)).then_some(()).ok_or(webpki::Error::EndEntityUsedAsCa)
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
        webpki::Error::RequiredEkuNotFoundContext(_) => CertificateError::InvalidPurpose,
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
