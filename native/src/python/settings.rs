//! `seriatim._core.settings`: ChaCha20-Poly1305 (RFC 8439) for the values of a cluster's settings.

use pyo3::prelude::*;
use ring::aead::{CHACHA20_POLY1305, LessSafeKey, UnboundKey};
use sequencer::replica::settings::{SettingChanges, Settings};
use sequencer::session::users::UserName;

/// The revision, the sealed entries, and the users that the engine knows as removed.
pub type SettingsFields = (u64, SettingChanges, Vec<UserName>);

pub fn settings_fields(settings: &Settings, removed_users: Vec<UserName>) -> SettingsFields {
    (settings.revision, settings.entries.clone(), removed_users)
}

fn cipher(key: [u8; 32]) -> LessSafeKey {
    LessSafeKey::new(UnboundKey::new(&CHACHA20_POLY1305, &key).expect("the key has the cipher's length"))
}

#[pymodule(submodule)]
pub mod settings {
    use super::cipher;
    use pyo3::prelude::*;
    use ring::aead::{Aad, Nonce};

    #[pyfunction]
    fn encrypt(key: [u8; 32], nonce: [u8; 12], name: &[u8], plain: &[u8]) -> Vec<u8> {
        let (nonce, mut bytes) = (Nonce::assume_unique_for_key(nonce), plain.to_vec());
        cipher(key).seal_in_place_append_tag(nonce, Aad::from(name), &mut bytes).expect("it is shorter than 256 GiB");
        bytes
    }

    #[pyfunction]
    fn decrypt(key: [u8; 32], nonce: [u8; 12], name: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
        let (nonce, mut bytes) = (Nonce::assume_unique_for_key(nonce), sealed.to_vec());
        cipher(key).open_in_place(nonce, Aad::from(name), &mut bytes).ok().map(|plain| plain.to_vec())
    }
}
