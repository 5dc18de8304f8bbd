//! `seriatim._core.marketdata`: the publisher's packets and the receiver's books.

mod books;
mod lines;
mod market;

pub use books::Books;
pub use market::{Market, MarketHandle};
use pyo3::prelude::*;

#[pymodule(submodule)]
pub mod marketdata {
    #[pymodule_export]
    use super::books::Books;
    #[pymodule_export]
    use super::lines::{LineReader, close_on_loss, poll_current};
    #[pymodule_export]
    use super::market::{MarketHandle, find_packets};
}
