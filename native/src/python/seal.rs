//! `seriatim._core.seal`: the Merkle tree (RFC 9162) and the Ed25519 signature (RFC 8032) of a journal's seal.

use super::buffer::Buffer;
use super::call::{detached, lock};
use pyo3::prelude::*;
use sequencer::log::block::split;
use sha2::{Digest, Sha256};
use std::sync::Mutex;

type Hash = [u8; 32];

/// The domain separation bytes of RFC 9162.
const LEAF_PREFIX: u8 = 0;
const NODE_PREFIX: u8 = 1;

/// The leaves so far, as the roots of complete subtrees with their heights, tallest first.
#[derive(Default)]
struct Subtrees(Vec<(Hash, u32)>);

impl Subtrees {
    fn push(&mut self, mut hash: Hash) {
        let mut height = 0;
        while let Some((left, _)) = self.0.pop_if(|(_, last)| *last == height) {
            (hash, height) = (node_hash(&left, &hash), height + 1);
        }
        self.0.push((hash, height));
    }

    fn root(&self) -> Hash {
        let root = self.0.iter().rev().map(|(hash, _)| *hash).reduce(|right, left| node_hash(&left, &right));
        root.unwrap_or_else(|| Sha256::digest(b"").into())
    }
}

fn node_hash(left: &Hash, right: &Hash) -> Hash {
    Sha256::new().chain_update([NODE_PREFIX]).chain_update(left).chain_update(right).finalize().into()
}

#[pyclass(frozen, module = "seriatim._core.seal")]
#[derive(Default)]
pub struct MerkleTree(Mutex<Subtrees>);

#[pymethods]
impl MerkleTree {
    #[new]
    fn new() -> Self {
        Self::default()
    }

    fn add_blocks(&self, py: Python<'_>, blocks: Buffer<'_, u8>) -> PyResult<()> {
        let blocks = &*blocks;
        detached(py, || {
            let mut subtrees = lock(&self.0);
            for block in split(blocks) {
                subtrees.push(Sha256::new().chain_update([LEAF_PREFIX]).chain_update(block).finalize().into());
            }
            Ok(())
        })
    }

    fn add_subtree(&self, root: Hash) {
        lock(&self.0).push(root);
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
    use super::MerkleTree;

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
