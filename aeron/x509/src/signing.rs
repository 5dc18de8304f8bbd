//! Signs certificates for any authority.
//!
//! rcgen cannot reproduce every issuer's name, or read every form of key. So it only drafts a certificate. The issuer's
//! name and the subject's key are then copied into the draft byte for byte, and rustls signs it.

use crate::fields::{self, Certificate, elements, fields_of, sequence};
use aeron_tls::settings::certificates;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyIdMethod, KeyPair,
    KeyUsagePurpose,
};
use rustls::SignatureScheme;
use rustls::crypto::ring::sign::any_supported_type;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{AlgorithmIdentifier, CertificateSigningRequestDer, PrivateKeyDer, alg_id};
use rustls::sign::SigningKey;
use std::sync::Arc;
use std::time::Duration;
use yasna::construct_der;

/// The result of an operation whose error is only shown.
pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

const ALGORITHMS: [(SignatureScheme, AlgorithmIdentifier); 4] = [
    (SignatureScheme::ECDSA_NISTP256_SHA256, alg_id::ECDSA_SHA256),
    (SignatureScheme::ECDSA_NISTP384_SHA384, alg_id::ECDSA_SHA384),
    (SignatureScheme::ED25519, alg_id::ED25519),
    (SignatureScheme::RSA_PKCS1_SHA256, alg_id::RSA_PKCS1_SHA256),
];
const UNSUPPORTED_KEY: &str = "the key is not P-256, P-384, Ed25519, or RSA of 2,048 to 4,096 bits";
const MALFORMED: &str = "a certificate is malformed";

/// Creates a P-256 key. With rcgen's default, P-384, a handshake takes a member's thread far longer.
pub fn generate_key() -> std::result::Result<KeyPair, rcgen::Error> {
    KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)
}

/// Returns the parameters of a certificate for both ends of a connection.
pub fn leaf_params(common_name: &str, names: Vec<String>) -> std::result::Result<CertificateParams, rcgen::Error> {
    let mut params = named(CertificateParams::new(names)?, common_name);
    params.is_ca = IsCa::ExplicitNoCa;
    params.use_authority_key_identifier_extension = true;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    Ok(params)
}

/// Returns the parameters of an authority. It has no path length limit, so that it can cross-sign its successor.
pub fn authority_params(common_name: &str) -> CertificateParams {
    let mut params = named(CertificateParams::default(), common_name);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    params
}

/// Also moves rcgen's default start of validity, 1975, back to the time of a clock that was never set.
fn named(mut params: CertificateParams, common_name: &str) -> CertificateParams {
    params.distinguished_name.push(DnType::CommonName, common_name);
    params.not_before = rcgen::date_time_ymd(1970, 1, 1);
    params
}

/// Returns a signing request and its new key, as PEM.
pub fn request(common_name: &str, names: Vec<String>) -> Result<(String, String)> {
    let (mut params, key) = (leaf_params(common_name, names)?, generate_key()?);
    (params.is_ca, params.use_authority_key_identifier_extension) = (IsCa::NoCa, false);
    Ok((params.serialize_request(&key)?.pem()?, key.serialize_pem()))
}

/// Returns the `SubjectPublicKeyInfo` of a private key.
pub fn public_key(key_pem: &[u8]) -> Result<Vec<u8>> {
    Ok(signing_key(key_pem)?.public_key().ok_or(UNSUPPORTED_KEY)?.to_vec())
}

fn signing_key(pem: &[u8]) -> Result<Arc<dyn SigningKey>> {
    let key = PrivateKeyDer::from_pem_slice(pem).map_err(|_| "it holds no unencrypted PEM key")?;
    Ok(any_supported_type(&key).map_err(|_| UNSUPPORTED_KEY)?)
}

/// An authority's certificate with its key. It returns certificates as DER.
pub struct Signer {
    certificate: Certificate,
    key: Arc<dyn SigningKey>,
}

impl Signer {
    /// Uses the first certificate of the chain.
    pub fn new(chain_pem: &[u8], key_pem: &[u8]) -> Result<Self> {
        Ok(Self { certificate: first(chain_pem)?, key: signing_key(key_pem)? })
    }

    /// Certifies the key in a request, whose other fields are ignored. A self-renewing certificate has `renewal`: its
    /// expiry in Unix seconds, and its [`Certificate::renewal`]. Any other does not expire in practice.
    pub fn sign(
        &self,
        request_pem: &[u8],
        mut params: CertificateParams,
        renewal: Option<(u64, (u64, u64))>,
    ) -> Result<Vec<u8>> {
        let request = CertificateSigningRequestDer::from_pem_slice(request_pem).ok();
        let key = request.and_then(|request| elements(elements(&request)?.first()?)?.into_iter().nth(2));
        if let Some((not_after_s, (epoch, previous_s))) = renewal {
            params.not_after = params.not_before + Duration::from_secs(not_after_s);
            let unit = format!("{}{epoch} {previous_s}", fields::RENEWAL_PREFIX);
            params.distinguished_name.push(DnType::OrganizationalUnitName, unit);
        }
        self.finish(params, key.ok_or("the certificate signing request is malformed")?, None)
    }

    /// Certifies another authority, so that a client which trusts this one accepts the other's certificates.
    pub fn cross_sign(&self, authority_pem: &[u8]) -> Result<Vec<u8>> {
        let (other, mut params) = (first(authority_pem)?, authority_params("draft"));
        if let Some(key_id) = other.key_id {
            params.key_identifier_method = KeyIdMethod::PreSpecified(key_id);
        }
        self.finish(params, other.public_key, Some(other.subject))
    }

    fn finish(&self, mut params: CertificateParams, public_key: Vec<u8>, subject: Option<Vec<u8>>) -> Result<Vec<u8>> {
        let choose = |(scheme, algorithm)| Some((self.key.choose_scheme(&[scheme])?, algorithm));
        let (signer, algorithm) = ALGORITHMS.into_iter().find_map(choose).ok_or(UNSUPPORTED_KEY)?;
        let algorithm = sequence(&[algorithm.to_vec()]);
        let mut issuer = CertificateParams::default();
        issuer.key_identifier_method = KeyIdMethod::PreSpecified(self.certificate.key_id.clone().unwrap_or_default());
        params.use_authority_key_identifier_extension = self.certificate.key_id.is_some();
        // The serial number derives from the draft's key, so it is random.
        let draft = params.signed_by(&generate_key()?, &Issuer::new(issuer, generate_key()?))?;
        let mut body = elements(draft.der()).and_then(|parts| fields_of(&parts[0])).ok_or(MALFORMED)?;
        body[fields::ALGORITHM] = algorithm.clone();
        body[fields::ISSUER] = self.certificate.subject.clone();
        body[fields::PUBLIC_KEY] = public_key;
        if let Some(subject) = subject {
            body[fields::SUBJECT] = subject;
        }
        body.insert(0, fields::VERSION_3.to_vec());
        let body = sequence(&body);
        let signature = signer.sign(&body)?;
        let signature = construct_der(|writer| writer.write_bitvec_bytes(&signature, 8 * signature.len()));
        Ok(sequence(&[body, algorithm, signature]))
    }
}

fn first(pem: &[u8]) -> Result<Certificate> {
    Ok(Certificate::parse(&certificates(pem)?[0]).ok_or(MALFORMED)?)
}
