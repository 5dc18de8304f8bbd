//! Error responses.

use crate::json::Object;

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

    /// Returns true for [`Self::unknown_instrument`].
    pub(super) fn is_unknown_instrument(&self) -> bool {
        self.code == "unknown_instrument"
    }

    /// Creates the error for an unknown symbol that may have been listed since a recorder last responded.
    pub fn symbol_unverified() -> Self {
        let message = "the gateway does not know this symbol, and no recorder responds; nothing was done, try again";
        Self { status: 503, code: "venue_away".into(), message: message.into() }
    }

    /// Creates the error for a request while the venue is overloaded.
    pub fn venue_busy() -> Self {
        let message = "the venue is busy; nothing was done, try again".into();
        Self { status: 503, code: "venue_busy".into(), message }
    }

    /// Creates the error for an API key that was valid when the request began.
    pub fn key_revoked() -> Self {
        Self { status: 401, code: "wrong_key".into(), message: "this API key has been revoked or changed".into() }
    }

    /// Appends the body of the response.
    pub fn write(&self, text: &mut Vec<u8>) {
        let mut fields = Object::new(text);
        fields.text("error", &self.code);
        fields.text("message", &self.message);
        fields.end();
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
