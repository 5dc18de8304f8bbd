//! A buffer with one record for each of some consecutive blocks.

#[derive(Default)]
pub struct Chunk {
    /// The block of the first record, counted from 0.
    pub first: usize,
    bytes: Vec<u8>,
    ends: Vec<usize>,
}

impl Chunk {
    /// Removes all records. The next one belongs to block `first`.
    pub fn restart(&mut self, first: usize) {
        self.first = first;
        self.bytes.clear();
        self.ends.clear();
    }

    /// Returns the block of the next record.
    pub fn end(&self) -> usize {
        self.first + self.ends.len()
    }

    /// Returns all records, back to back.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    pub fn push(&mut self, record: &[u8]) {
        self.bytes.extend_from_slice(record);
        self.ends.push(self.bytes.len());
    }

    pub fn get(&self, block: usize) -> Option<&[u8]> {
        let position = block.checked_sub(self.first)?;
        let end = *self.ends.get(position)?;
        Some(&self.bytes[position.checked_sub(1).map_or(0, |previous| self.ends[previous])..end])
    }
}
