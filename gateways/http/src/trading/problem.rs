//! Error responses.

/// An error response: an HTTP status, a stable code for programs, and a message for people.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The HTTP status.
    pub status: u16,
    /// The field `error` of the response.
    pub code: String,
    /// The field `message` of the response.
    pub message: String,
}

impl Problem {
    /// Creates the error for a symbol that is not listed.
    pub fn unknown_instrument(symbol: &str) -> Self {
        let message = format!("the venue does not trade '{}'", excerpt(symbol));
        Self { status: 404, code: "unknown_instrument".into(), message }
    }

    /// Creates the error for a request while the venue is overloaded.
    pub fn venue_busy() -> Self {
        let message = "the venue is busy; nothing was done, try again".into();
        Self { status: 503, code: "venue_busy".into(), message }
    }

    /// Creates the error for a malformed body.
    pub fn invalid(message: impl Into<String>) -> Self {
        Self { status: 422, code: "invalid_request".into(), message: message.into() }
    }
}

/// Truncates a client's text for quoting in a message.
pub(crate) fn excerpt(text: &str) -> String {
    const CHARACTERS_MAX: usize = 80;
    match text.char_indices().nth(CHARACTERS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
