//! Creates a cluster's certificate authority and its members' certificates.

use cluster::config::{ClusterId, MemberId};
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose,
};

/// A certificate and its private key, as PEM.
pub struct Identity {
    /// The certificate.
    pub certificate_pem: String,
    /// The private key.
    pub key_pem: String,
}

/// Returns the DNS name in a member's certificate, as `certificate_name` in `cluster/config.py` does.
pub fn certificate_name(cluster: &ClusterId, member: MemberId) -> String {
    format!("member-{member}.{}.seriatim.invalid", hex(cluster))
}

pub(super) fn hex(cluster: &ClusterId) -> String {
    format!("{:032x}", u128::from_be_bytes(*cluster))
}

/// Creates an authority, and one identity per member. All keys are ECDSA P-256. No certificate expires in practice,
/// because an expiry or a wrong clock would stop all members at once.
pub fn generate(cluster: &ClusterId, members: &[MemberId]) -> Result<(Identity, Vec<Identity>), rcgen::Error> {
    let key = KeyPair::generate()?;
    let certificate_pem = authority_params(cluster).self_signed(&key)?.pem();
    let authority = Identity { certificate_pem, key_pem: key.serialize_pem() };
    let identities = members.iter().map(|member| issue(cluster, *member, &authority.key_pem));
    identities.collect::<Result<_, _>>().map(|identities| (authority, identities))
}

/// Creates a member's identity with the key of an authority that [`generate`] has created.
pub fn issue(cluster: &ClusterId, member: MemberId, authority_key_pem: &str) -> Result<Identity, rcgen::Error> {
    let issuer = Issuer::new(authority_params(cluster), KeyPair::from_pem(authority_key_pem)?);
    let mut params = CertificateParams::new([certificate_name(cluster, member)])?;
    params.distinguished_name.push(DnType::CommonName, format!("Seriatim member {member}"));
    params.is_ca = IsCa::ExplicitNoCa;
    params.use_authority_key_identifier_extension = true;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    let key = KeyPair::generate()?;
    Ok(Identity { certificate_pem: params.signed_by(&key, &issuer)?.pem(), key_pem: key.serialize_pem() })
}

fn authority_params(cluster: &ClusterId) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, format!("Seriatim cluster {}", hex(cluster)));
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    params
}
