//! Creates certificates and their authorities: those of a cluster's members, and those that clients verify.

use aeron_tls::settings::SERVER_NAME;
use cluster::config::{ClusterId, MemberId};
use rcgen::{CertificateParams, Issuer, KeyPair};
use x509::signing::{authority_params, generate_key, leaf_params};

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
    let key = generate_key()?;
    let certificate_pem = cluster_authority(cluster).self_signed(&key)?.pem();
    let authority = Identity { certificate_pem, key_pem: key.serialize_pem() };
    let identities = members.iter().map(|member| issue(cluster, *member, &authority.key_pem));
    identities.collect::<Result<_, _>>().map(|identities| (authority, identities))
}

/// Creates a member's identity with the key of an authority that [`generate`] has created.
fn issue(cluster: &ClusterId, member: MemberId, authority_key_pem: &str) -> Result<Identity, rcgen::Error> {
    let issuer = Issuer::new(cluster_authority(cluster), KeyPair::from_pem(authority_key_pem)?);
    sign(&issuer, certificate_name(cluster, member), format!("Seriatim member {member}"))
}

/// Creates the authority that a venue's clients trust.
pub fn generate_venue_authority() -> Result<Identity, rcgen::Error> {
    let key = generate_key()?;
    Ok(Identity { certificate_pem: venue_authority(&key).self_signed(&key)?.pem(), key_pem: key.serialize_pem() })
}

/// Creates an identity for nodes and recorders, with a key from [`generate_venue_authority`].
pub fn issue_server(authority_key_pem: &str) -> Result<Identity, rcgen::Error> {
    let key = KeyPair::from_pem(authority_key_pem)?;
    sign(&Issuer::new(venue_authority(&key), key), SERVER_NAME.into(), "Seriatim server".into())
}

fn sign(issuer: &Issuer<KeyPair>, dns_name: String, common_name: String) -> Result<Identity, rcgen::Error> {
    let params = leaf_params(&common_name, vec![dns_name])?;
    let key = generate_key()?;
    Ok(Identity { certificate_pem: params.signed_by(&key, issuer)?.pem(), key_pem: key.serialize_pem() })
}

fn cluster_authority(cluster: &ClusterId) -> CertificateParams {
    authority_params(&format!("Seriatim cluster {}", hex(cluster)))
}

/// Returns the parameters of a venue's authority. Its name includes part of the public key, to make it unique.
fn venue_authority(key: &KeyPair) -> CertificateParams {
    authority_params(&format!("Seriatim venue {}", key.public_key_raw().last_chunk().map(hex).unwrap_or_default()))
}
