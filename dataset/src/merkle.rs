//! The Merkle tree (RFC 9162) of a journal's seal.

use sha2::{Digest, Sha256};

/// SHA-256 of a leaf or a node.
pub type Hash = [u8; 32];

/// The domain separation bytes of RFC 9162.
const LEAF_PREFIX: u8 = 0;
const NODE_PREFIX: u8 = 1;

/// The leaves so far, as the roots of complete subtrees with their heights, tallest first.
#[derive(Default)]
pub struct MerkleTree(Vec<(Hash, u32)>);

impl MerkleTree {
    /// Appends a leaf.
    pub fn add_leaf(&mut self, data: &[u8]) {
        self.add_subtree(Sha256::new().chain_update([LEAF_PREFIX]).chain_update(data).finalize().into());
    }

    /// Appends the root of another tree in the place of a leaf.
    pub fn add_subtree(&mut self, mut hash: Hash) {
        let mut height = 0;
        while let Some((left, _)) = self.0.pop_if(|(_, last)| *last == height) {
            (hash, height) = (node_hash(&left, &hash), height + 1);
        }
        self.0.push((hash, height));
    }

    /// Returns the root hash of the leaves so far.
    pub fn root(&self) -> Hash {
        let root = self.0.iter().rev().map(|(hash, _)| *hash).reduce(|right, left| node_hash(&left, &right));
        root.unwrap_or_else(|| Sha256::digest(b"").into())
    }
}

fn node_hash(left: &Hash, right: &Hash) -> Hash {
    Sha256::new().chain_update([NODE_PREFIX]).chain_update(left).chain_update(right).finalize().into()
}
