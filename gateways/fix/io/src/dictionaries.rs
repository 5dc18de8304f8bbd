//! The dictionaries that the event loops start with.

use fix::session::dictionary::Dictionary;
use sequencer_io::error::{Code, Error};

/// The standard dictionaries, indexed by `Version`. The clients' own ones follow them.
pub const STANDARD_DICTIONARIES: [&str; 3] = [
    include_str!("../../dictionaries/fix42.txt"),
    include_str!("../../dictionaries/fix44.txt"),
    include_str!("../../dictionaries/fix50sp2.txt"),
];

/// Parses a dictionary.
pub fn read_dictionary(text: &str) -> Result<Dictionary, Error> {
    Dictionary::read(text).map_err(|bad| {
        Error::new(Code::InvalidArgument, format!("line {} of a FIX dictionary: {}", bad.line, bad.reason_text))
    })
}

/// Parses the standard dictionaries.
pub fn standard_dictionaries() -> Result<Vec<Dictionary>, Error> {
    STANDARD_DICTIONARIES.into_iter().map(read_dictionary).collect()
}
