//! A path-compressed trie with 64 children per node, from keys to `u32` values. The ladders map prices to levels with
//! it, and `Owners` maps sessions to owner slots.
//!
//! With path compression there are fewer inner nodes than leaves, and each step consumes at least 6 key bits. Nearby
//! prices share a leaf or two.

use crate::collections::NONE;
use prefetch::prefetch;

/// Key bits consumed per node.
pub const STRIDE_BITS: u32 = 6;

/// A trie node, which covers the 2^(shift + 6) keys from `base`. A leaf has shift 0, and its links are the values.
#[derive(Clone, Debug)]
#[repr(C, align(32))]
struct Node {
    base: u64,
    /// Bitmap of the links that are set.
    children: u64,
    /// Parent node or, in a free node, the next free node.
    parent: u32,
    shift: u32,
    links: [u32; 64],
}

const _: () = assert!(std::mem::offset_of!(Node, links) <= 32, "prefetching a node loads its whole header");

/// Like [`Node::index_of`] for a leaf, without reading the node.
fn index_in_leaf(key: u64) -> u32 {
    key as u32 & 63
}

impl Node {
    fn covers(&self, key: u64) -> bool {
        (key ^ self.base).wrapping_shr(self.shift) >> STRIDE_BITS == 0
    }

    fn index_of(&self, key: u64) -> u32 {
        key.wrapping_shr(self.shift) as u32 & 63
    }

    fn child(&self, key: u64) -> Option<u32> {
        self.child_at(self.index_of(key))
    }

    fn child_at(&self, index: u32) -> Option<u32> {
        (self.children >> index & 1 != 0).then(|| self.links[index as usize])
    }

    fn link(&mut self, key: u64, child: u32) {
        self.link_at(self.index_of(key), child);
    }

    fn link_at(&mut self, index: u32, child: u32) {
        self.children |= 1 << index;
        self.links[index as usize] = child;
    }

    fn unlink_at(&mut self, index: u32) {
        self.children &= !(1 << index);
    }

    fn lowest(&self) -> u32 {
        self.links[(self.children.trailing_zeros() & 63) as usize]
    }

    /// Returns the index of the next child after that of `key`.
    fn index_above(&self, key: u64) -> Option<usize> {
        let above = self.children & (u64::MAX << self.index_of(key) << 1);
        (above != 0).then(|| above.trailing_zeros() as usize)
    }

    fn above(&self, key: u64) -> Option<u32> {
        self.index_above(key).map(|index| self.links[index])
    }
}

/// A pool of nodes shared by many tries.
#[derive(Debug)]
pub struct Nodes {
    nodes: Vec<Node>,
    free: u32,
}

impl Nodes {
    pub fn new() -> Self {
        Self { nodes: Vec::new(), free: NONE }
    }

    /// Returns true if `leaf` covers `key`.
    #[inline]
    pub fn is_leaf_of(&self, leaf: u32, key: u64) -> bool {
        self.nodes.get(leaf as usize).is_some_and(|leaf| leaf.base == key & !63)
    }

    /// Returns the value of `key` in its leaf.
    #[inline]
    pub fn value(&self, leaf: u32, key: u64) -> Option<u32> {
        self.nodes[leaf as usize].child_at(index_in_leaf(key))
    }

    #[inline]
    pub fn prefetch(&self, node: u32) {
        self.nodes.get(node as usize).inspect(|node| prefetch(*node));
    }

    /// Prefetches a leaf's link for `key`.
    #[inline]
    pub fn prefetch_link(&self, leaf: u32, key: u64) {
        self.nodes.get(leaf as usize).inspect(|node| prefetch(&node.links[index_in_leaf(key) as usize]));
    }

    /// Returns the value of `key` in the trie at `root`.
    pub fn find(&self, root: u32, key: u64) -> Option<u32> {
        let mut current = root;
        while current != NONE {
            let node = &self.nodes[current as usize];
            let child = node.child(key).filter(|_| node.covers(key))?;
            if node.shift == 0 {
                return Some(child);
            }
            current = child;
        }
        None
    }

    /// Stores the value of `key` in its leaf.
    #[inline(always)]
    pub fn set_value(&mut self, leaf: u32, key: u64, value: u32) {
        self.nodes[leaf as usize].link_at(index_in_leaf(key), value);
    }

    /// Returns the leaf for `key` in the trie at `root`, creating it if needed.
    pub fn leaf(&mut self, root: &mut u32, key: u64) -> u32 {
        let mut current = *root;
        if current == NONE {
            *root = self.add(key, 0, NONE);
            return *root;
        }
        loop {
            let node = &self.nodes[current as usize];
            if !node.covers(key) {
                return self.branch_above(root, current, key);
            }
            if node.shift == 0 {
                return current;
            }
            match node.child(key) {
                Some(child) => current = child,
                None => return self.add_leaf(current, key),
            }
        }
    }

    /// Inserts a branch above `current` that separates its keys from `key`, and returns a new leaf for `key`.
    fn branch_above(&mut self, root: &mut u32, current: u32, key: u64) -> u32 {
        let (base, parent) = (self.nodes[current as usize].base, self.nodes[current as usize].parent);
        let highest_difference = (base ^ key).ilog2();
        let branch = self.add(key, highest_difference / STRIDE_BITS * STRIDE_BITS, parent);
        self.nodes[branch as usize].link(base, current);
        self.nodes[current as usize].parent = branch;
        self.replace_child(root, parent, base, branch);
        self.add_leaf(branch, key)
    }

    fn add_leaf(&mut self, parent: u32, key: u64) -> u32 {
        let leaf = self.add(key, 0, parent);
        self.nodes[parent as usize].link(key, leaf);
        leaf
    }

    fn replace_child(&mut self, root: &mut u32, parent: u32, key: u64, child: u32) {
        if parent == NONE {
            *root = child;
        } else {
            self.nodes[parent as usize].link(key, child);
        }
    }

    /// Removes the value of `key` from its leaf. Returns false if that emptied and freed the leaf.
    #[inline(always)]
    pub fn clear_value(&mut self, root: &mut u32, leaf: u32, key: u64) -> bool {
        let node = &mut self.nodes[leaf as usize];
        node.unlink_at(index_in_leaf(key));
        let has_children = node.children != 0;
        if !has_children {
            self.remove_leaf(root, leaf);
        }
        has_children
    }

    fn remove_leaf(&mut self, root: &mut u32, leaf: u32) {
        let (base, parent) = (self.nodes[leaf as usize].base, self.nodes[leaf as usize].parent);
        self.free(leaf);
        if parent == NONE {
            *root = NONE;
            return;
        }
        let node = &mut self.nodes[parent as usize];
        node.unlink_at(node.index_of(base));
        if node.children.is_power_of_two() {
            // The parent no longer branches, so its only child replaces it.
            let (child, grandparent) = (node.lowest(), node.parent);
            self.nodes[child as usize].parent = grandparent;
            self.replace_child(root, grandparent, base, child);
            self.free(parent);
        }
    }

    /// Returns the lowest key of a leaf, and its value.
    #[inline]
    pub fn lowest_of_leaf(&self, leaf: u32) -> (u64, u32) {
        let node = &self.nodes[leaf as usize];
        (node.base | u64::from(node.children.trailing_zeros()), node.lowest())
    }

    /// Returns the lowest key in the subtree at `current`, and its value.
    pub fn lowest(&self, mut current: u32) -> Option<(u64, u32)> {
        while current != NONE {
            let node = &self.nodes[current as usize];
            if node.shift == 0 {
                return Some(self.lowest_of_leaf(current));
            }
            current = node.lowest();
        }
        None
    }

    /// Returns the lowest key that is at least `key`, and its value.
    pub fn first_from(&self, root: u32, key: u64) -> Option<(u64, u32)> {
        let (mut current, mut next_subtree) = (root, NONE);
        while current != NONE {
            let node = &self.nodes[current as usize];
            if !node.covers(key) {
                return self.lowest(if node.base > key { current } else { next_subtree });
            }
            let child = node.child(key);
            if node.shift == 0 {
                let next = || node.index_above(key).map(|index| (node.base | index as u64, node.links[index]));
                return child.map(|value| (key, value)).or_else(next).or_else(|| self.lowest(next_subtree));
            }
            next_subtree = node.above(key).unwrap_or(next_subtree);
            match child {
                Some(child) => current = child,
                None => return self.lowest(next_subtree),
            }
        }
        None
    }

    /// Returns the value of the next key after `key`, or `NONE`. `leaf` must cover `key`.
    pub fn next(&self, leaf: u32, key: u64) -> u32 {
        if let Some(value) = self.nodes[leaf as usize].above(key) {
            return value;
        }
        let mut current = self.nodes[leaf as usize].parent;
        while current != NONE {
            let node = &self.nodes[current as usize];
            if let Some(child) = node.above(key) {
                return self.lowest(child).map_or(NONE, |(_, value)| value);
            }
            current = node.parent;
        }
        NONE
    }

    fn add(&mut self, key: u64, shift: u32, parent: u32) -> u32 {
        let base = key & (u64::MAX << shift << STRIDE_BITS);
        if self.free == NONE {
            self.nodes.push(Node { base, children: 0, parent, shift, links: [NONE; 64] });
            return (self.nodes.len() - 1) as u32;
        }
        let slot = self.free;
        let node = &mut self.nodes[slot as usize];
        self.free = node.parent;
        // Links that are not set in `children` are never read, so they need no clearing.
        (node.base, node.children, node.parent, node.shift) = (base, 0, parent, shift);
        slot
    }

    fn free(&mut self, slot: u32) {
        self.nodes[slot as usize].parent = self.free;
        self.free = slot;
    }

    /// Returns the number of nodes in use.
    #[cfg(test)]
    pub fn used(&self) -> usize {
        let mut free = 0;
        let mut current = self.free;
        while current != NONE {
            free += 1;
            current = self.nodes[current as usize].parent;
        }
        self.nodes.len() - free
    }
}
