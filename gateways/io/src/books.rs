//! Order books that one thread builds from the market data feed and others read.

use marketdata::reader::books::FeedBooks;
use std::sync::Mutex;

/// Books behind their lock. They are held in an `Arc`, so that the receiving thread can share them with readers.
pub type ReceiverHandle = Mutex<FeedBooks>;
