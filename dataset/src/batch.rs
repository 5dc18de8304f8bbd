//! A record batch under construction, in Arrow's memory layout: for each column a validity bitmap, the offsets of its
//! texts, and little-endian values.

/// Arrow recommends this alignment of buffers.
const ALIGNMENT: usize = 64;

/// The Arrow type of a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Type {
    /// `bool`.
    Bool,
    /// `uint32`.
    U32,
    /// `uint64`.
    U64,
    /// `int64`.
    I64,
    /// `timestamp[ns, tz=UTC]`.
    Time,
    /// `decimal128` with 38 digits.
    Decimal,
    /// `decimal128` with 38 digits, of which 18 are decimal places.
    Amount,
    /// `string`.
    Text,
    /// `binary`.
    Bytes,
}

/// The values of one column.
pub struct Column {
    /// The column's name.
    pub name: &'static str,
    /// Its type.
    pub kind: Type,
    /// Number of null values.
    pub null_count: usize,
    is_selected: bool,
    length: usize,
    validity: Vec<u8>,
    offsets: Vec<u8>,
    values: Vec<u8>,
}

impl Column {
    fn new(name: &'static str, kind: Type) -> Self {
        let (validity, values) = Default::default();
        let offsets = if matches!(kind, Type::Text | Type::Bytes) { vec![0; size_of::<i32>()] } else { Vec::new() };
        Self { name, kind, null_count: 0, is_selected: true, length: 0, validity, offsets, values }
    }

    /// Returns the buffers in Arrow's order.
    pub fn buffers(&self) -> impl Iterator<Item = &[u8]> {
        let offsets = (!self.offsets.is_empty()).then_some(&self.offsets[..]);
        [Some(&self.validity[..]), offsets, Some(&self.values[..])].into_iter().flatten()
    }

    /// Adds `count` valid rows, and returns the index of the first.
    fn grow(&mut self, count: usize) -> usize {
        self.length += count;
        self.validity.resize(self.length.div_ceil(8), u8::MAX);
        self.length - count
    }

    /// Appends a value of `N` bytes for each row.
    #[inline]
    pub fn extend_fixed<R, const N: usize>(&mut self, rows: &[R], mut value: impl FnMut(&R) -> Option<[u8; N]>) {
        let first = self.grow(rows.len());
        self.values.resize(self.length * N, 0);
        let (slots, _) = self.values[first * N..].as_chunks_mut();
        for ((slot, row), index) in slots.iter_mut().zip(rows).zip(first..) {
            match value(row) {
                Some(bytes) => *slot = bytes,
                None => self.null_count += clear_bit(&mut self.validity, index),
            }
        }
    }

    /// Appends a bit for each row.
    #[inline]
    pub fn extend_bits<R>(&mut self, rows: &[R], value: impl Fn(&R) -> Option<bool>) {
        let first = self.grow(rows.len());
        self.values.resize(self.validity.len(), u8::MAX);
        for (row, index) in rows.iter().zip(first..) {
            match value(row) {
                Some(true) => {}
                Some(false) => _ = clear_bit(&mut self.values, index),
                None => self.null_count += clear_bit(&mut self.validity, index),
            }
        }
    }

    /// Appends a text, which must be valid UTF-8, or bytes for each row. `append` returns `None` for a null.
    #[inline]
    pub fn extend_texts<R>(&mut self, rows: &[R], append: impl Fn(&R, &mut Vec<u8>) -> Option<()>) {
        let first = self.grow(rows.len());
        self.offsets.resize((self.length + 1) * size_of::<i32>(), 0);
        let (ends, _) = self.offsets[(first + 1) * size_of::<i32>()..].as_chunks_mut();
        for ((end, row), index) in ends.iter_mut().zip(rows).zip(first..) {
            if append(row, &mut self.values).is_none() {
                self.null_count += clear_bit(&mut self.validity, index);
            }
            *end = (self.values.len() as i32).to_le_bytes();
        }
        assert!(i32::try_from(self.values.len()).is_ok(), "one block's texts fit a column");
    }

    fn clear(&mut self) {
        (self.length, self.null_count) = (0, 0);
        self.validity.clear();
        self.offsets.truncate(size_of::<i32>());
        self.values.clear();
    }
}

/// Clears a bit. Returns 1, for the caller to add to its null count.
#[inline]
fn clear_bit(bitmap: &mut [u8], index: usize) -> usize {
    bitmap[index / 8] &= !(1 << (index % 8));
    1
}

/// The offset and length of a buffer.
pub type Span = (usize, usize);

/// Columns of equal length. The first write defines the columns, even if it has no rows.
#[derive(Default)]
pub struct Batch {
    columns: Vec<Column>,
    rows: usize,
}

impl Batch {
    /// Returns the column at `index`, creating it on first use; `None` if it is not selected.
    #[inline]
    pub fn column(&mut self, index: usize, name: &'static str, kind: Type) -> Option<&mut Column> {
        if index == self.columns.len() {
            self.columns.push(Column::new(name, kind));
        }
        Some(&mut self.columns[index]).filter(|column| column.is_selected)
    }

    /// Counts rows that are being appended to every column.
    pub fn add_rows(&mut self, count: usize) {
        self.rows += count;
    }

    /// Keeps only the named columns. The batch must be empty.
    pub fn select(&mut self, names: &[String]) {
        for column in &mut self.columns {
            column.is_selected = names.iter().any(|name| name == column.name);
        }
    }

    /// Returns the selected columns.
    pub fn columns(&self) -> impl Iterator<Item = &Column> {
        self.columns.iter().filter(|column| column.is_selected)
    }

    /// Returns the number of rows.
    pub fn rows(&self) -> usize {
        self.rows
    }

    /// Returns the memory that [`Batch::take`] needs.
    pub fn size_bytes(&self) -> usize {
        self.columns().flat_map(Column::buffers).map(|buffer| buffer.len().next_multiple_of(ALIGNMENT)).sum()
    }

    /// Moves the rows to `memory`, and returns each column's name, null count and buffers.
    pub fn take(&mut self, memory: &mut [u8]) -> Vec<(&'static str, usize, Vec<Span>)> {
        let mut end = 0_usize;
        let mut copy_aligned = |buffer: &[u8]| {
            let start = end.next_multiple_of(ALIGNMENT);
            end = start + buffer.len();
            memory[start..end].copy_from_slice(buffer);
            (start, buffer.len())
        };
        let layout = self
            .columns()
            .map(|column| (column.name, column.null_count, column.buffers().map(&mut copy_aligned).collect()));
        let layout = layout.collect();
        self.columns.iter_mut().for_each(Column::clear);
        self.rows = 0;
        layout
    }
}
