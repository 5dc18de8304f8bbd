//! `seriatim._core.marketdata`: the publisher's packets and the receiver's reader and books.

mod books;
mod market;
mod reader;
mod shared_books;

pub use books::{Books, Packets, seconds, split};
pub use market::MarketHandle;
use pyo3::prelude::*;
pub use reader::outcome;
pub use shared_books::SharedBooks;

#[pymodule(submodule)]
pub mod marketdata {
    #[pymodule_export]
    use super::books::Books;
    #[pymodule_export]
    use super::market::{MarketHandle, find_packets};
    #[pymodule_export]
    use super::reader::Reader;
}
