//! The API keys and FIX clients for which a gateway logs on, and the rules by which a cluster refuses them.

use engine::Engine;
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;
use std::collections::BTreeSet;

const NAME_BYTES: usize = 12;
const FINGERPRINT_BYTES: usize = 20;
/// Length of a credential.
pub const CREDENTIAL_BYTES: usize = NAME_BYTES + FINGERPRINT_BYTES;
/// Maximum number of credentials in a logon. It bounds the time for which one logon delays orders.
pub const CREDENTIALS_MAX: usize = 256;
/// The session id of a logon that only checks its credentials. No session has it.
pub const CHECK_SESSION: u32 = u32::MAX - 2;

/// A digest of a credential's name, followed by its fingerprint: a digest of its secret.
pub type Credential = [u8; CREDENTIAL_BYTES];

/// The name in the credential of every customer's key. Its fingerprint is the start of the key's hash.
const CUSTOMER_KEY: &[u8; NAME_BYTES] = b"customer key";

/// Returns true if any of the credentials is a customer's key that the log does not have as valid.
pub fn has_revoked_key(credentials: &[Credential], engine: &Engine) -> bool {
    credentials.iter().filter_map(|each| each.strip_prefix(CUSTOMER_KEY)).any(|hash| !engine.has_valid_key(hash))
}

/// The credentials that a cluster has revoked.
#[derive(Default)]
pub struct CredentialRules {
    /// The fingerprints that are refused under any name.
    pub revoked: BTreeSet<[u8; FINGERPRINT_BYTES]>,
    /// The names under which only `allowed` credentials are accepted.
    pub pinned: BTreeSet<[u8; NAME_BYTES]>,
    /// The credentials of the pinned names.
    pub allowed: BTreeSet<Credential>,
}

impl CredentialRules {
    /// Reads the fields, each from its concatenated items.
    pub fn from_bytes(revoked: &[u8], pinned: &[u8], allowed: &[u8]) -> Self {
        fn items<const BYTES: usize>(bytes: &[u8]) -> BTreeSet<[u8; BYTES]> {
            bytes.chunks(BYTES).filter_map(|item| item.try_into().ok()).collect()
        }
        Self { revoked: items(revoked), pinned: items(pinned), allowed: items(allowed) }
    }

    /// Returns true if any of the credentials is revoked.
    pub fn refuses(&self, credentials: &[Credential]) -> bool {
        credentials.iter().any(|credential| {
            let (name, fingerprint) = credential.split_at(NAME_BYTES);
            self.revoked.contains(fingerprint) || self.pinned.contains(name) && !self.allowed.contains(credential)
        })
    }
}

/// Credentials as a logon carries them. They are encrypted, because a fingerprint would confirm a guessed password.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SealedCredentials {
    /// Authenticates the credentials, and is the initialization vector of their key stream.
    pub proof: [u8; 32],
    /// The encrypted credentials.
    pub list: Vec<Credential>,
}

impl SealedCredentials {
    /// Encrypts credentials with a logon's key and challenge.
    pub fn seal(credentials: &[Credential], key: &[u8], nonce: &[u8; 32]) -> Self {
        if credentials.is_empty() {
            return Self::default();
        }
        let proof = proof_of(credentials, key, nonce).finalize().into_bytes().into();
        Self { proof, list: apply_key_stream(credentials, key, &proof) }
    }

    /// Decrypts the credentials. Returns `None` if they were altered, or sealed with another key or challenge.
    pub fn open(&self, key: &[u8], nonce: &[u8; 32]) -> Option<Vec<Credential>> {
        let credentials = apply_key_stream(&self.list, key, &self.proof);
        proof_of(&credentials, key, nonce).verify_slice(&self.proof).is_ok().then_some(credentials)
    }
}

fn mac(key: &[u8], label: &[u8]) -> Hmac<Sha256> {
    Hmac::<Sha256>::new_from_slice(key).expect("HMAC accepts any key length").chain_update(label)
}

fn proof_of(credentials: &[Credential], key: &[u8], nonce: &[u8; 32]) -> Hmac<Sha256> {
    mac(key, b"credentials").chain_update(nonce).chain_update(credentials.as_flattened())
}

fn apply_key_stream(credentials: &[Credential], key: &[u8], proof: &[u8; 32]) -> Vec<Credential> {
    let stream = mac(key, b"key stream").chain_update(proof);
    let apply = |(index, credential): (u32, &Credential)| {
        let block = stream.clone().chain_update(index.to_le_bytes()).finalize().into_bytes();
        std::array::from_fn(|offset| credential[offset] ^ block[offset])
    };
    (0..).zip(credentials).map(apply).collect()
}
