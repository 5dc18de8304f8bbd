//! `seriatim._core.seal`: the Merkle tree (RFC 9162) and the Ed25519 signature (RFC 8032) of a journal's seal.

use super::buffer::Buffer;
use super::call::{detached, lock};
use dataset::merkle::{Hash, MerkleTree};
use pyo3::prelude::*;
use sequencer::log::block::split;
use std::sync::Mutex;

#[pyclass(frozen, name = "MerkleTree", module = "seriatim._core.seal")]
#[derive(Default)]
pub struct TreeHandle(Mutex<MerkleTree>);

#[pymethods]
impl TreeHandle {
    #[new]
    fn new() -> Self {
        Self::default()
    }

    fn add_blocks(&self, py: Python<'_>, blocks: Buffer<'_, u8>) -> PyResult<()> {
        let blocks = &*blocks;
        detached(py, || {
            let mut tree = lock(&self.0);
            split(blocks).for_each(|block| tree.add_leaf(block));
            Ok(())
        })
    }

    fn add_subtree(&self, root: Hash) {
        lock(&self.0).add_subtree(root);
    }

    fn root(&self) -> Hash {
        lock(&self.0).root()
    }
}

#[pymodule(submodule)]
pub mod seal {
    use super::*;
    use ring::signature::{ED25519, Ed25519KeyPair, KeyPair, UnparsedPublicKey};

    #[pymodule_export]
    use super::TreeHandle;

    #[pyfunction]
    fn public_key(private_key: &[u8]) -> Option<Vec<u8>> {
        Some(Ed25519KeyPair::from_pkcs8_maybe_unchecked(private_key).ok()?.public_key().as_ref().to_vec())
    }

    #[pyfunction]
    fn sign(private_key: &[u8], message: &[u8]) -> Option<Vec<u8>> {
        Some(Ed25519KeyPair::from_pkcs8_maybe_unchecked(private_key).ok()?.sign(message).as_ref().to_vec())
    }

    #[pyfunction]
    fn is_signed(public_key: &[u8], message: &[u8], signature: &[u8]) -> bool {
        UnparsedPublicKey::new(&ED25519, public_key).verify(message, signature).is_ok()
    }
}
