//! The server side of the WebSocket protocol, without I/O: the handshake, framing and control frames.

use crate::response::{Header, JSON, Response};
use std::io::{ErrorKind, Read, Result, Write};
use tungstenite::handshake::derive_accept_key;
use tungstenite::protocol::frame::coding::{CloseCode, Data, OpCode};
use tungstenite::protocol::frame::{CloseFrame, FrameHeader};
use tungstenite::protocol::{Role, WebSocketConfig, WebSocketContext};
use tungstenite::{Error, Message};
use web::auth::{KeyHash, bearer_key};
use web::market::topic::SharedFrame;
use web::request::{BodyDecoder, Head, RequestError};

/// A refused handshake names the supported version (RFC 6455, 4.4).
pub const VERSION: Header = (b"Sec-WebSocket-Version", b"13");
/// A ping frame without a payload.
pub const PING: [u8; 2] = [0x89, 0];

const UPGRADE: [Header; 2] = [(b"Upgrade", b"websocket"), (b"Connection", b"Upgrade")];
/// The length of a `Sec-WebSocket-Key`: 16 bytes in Base64.
const KEY_BYTES: usize = 24;
/// Maximum size of a client's message: enough for a thousand symbols.
const MESSAGE_BYTES_MAX: usize = 16 * 1024;
/// Initial read buffer, which every idle client holds.
const READ_BUFFER_BYTES: usize = 64;

/// Returns true for a valid opening handshake (RFC 6455, 4.2.1).
pub fn is_valid_handshake(head: &Head, body: BodyDecoder) -> bool {
    let is_base64 = |text: &[u8]| text.iter().all(|byte| byte.is_ascii_alphanumeric() || b"+/".contains(byte));
    let key = head.values("sec-websocket-key").next().filter(|key| key.len() == KEY_BYTES);
    head.is_websocket()
        && head.method() == b"GET"
        && head.has_token("sec-websocket-version", "13")
        && body.is_complete()
        && key.and_then(|key| key.strip_suffix(b"==")).is_some_and(is_base64)
}

/// Appends the response that accepts a valid handshake.
pub fn switch_protocols(head: &Head, date: &str, output: &mut Vec<u8>) {
    let accept = derive_accept_key(head.values("sec-websocket-key").next().unwrap_or_default());
    let headers: [Header; 3] = [UPGRADE[0], UPGRADE[1], (b"Sec-WebSocket-Accept", accept.as_bytes())];
    Response { status: 101, headers: &headers, body: b"", omits_body: true, is_last: false }.write(date, output);
}

/// The result of a subscriber's handshake.
pub struct Handshake {
    /// Length of the request.
    pub length: usize,
    /// The HTTP response.
    pub response: Vec<u8>,
    /// True if the request carried a valid key. `Err` is the code of a refusal, which ends the connection.
    pub is_authenticated: std::result::Result<bool, &'static str>,
}

/// A status, its own headers, an error code and a message.
type Refusal = (u16, &'static [Header<'static>], &'static str, &'static str);

const NOT_HTTP: Refusal = (400, &[], "invalid_request", "this is not a valid HTTP request");
const NO_KEY: Refusal = (
    401,
    &[(b"WWW-Authenticate", b"Bearer")],
    "no_key",
    "send an API key of this gateway as `Authorization: Bearer KEY`",
);
const NOT_GET: Refusal = (405, &[(b"Allow", b"GET, HEAD")], NO_WEBSOCKET.2, NO_WEBSOCKET.3);
const TOO_LONG: Refusal = (414, &[], "invalid_request", "the request's URL is too long");
const NO_PARAMETERS: Refusal =
    (422, &[], "invalid_request", "this endpoint takes no parameters; subscribe with the first message");
const NO_WEBSOCKET: Refusal = (426, &UPGRADE, "no_websocket", "this port serves market data over WebSocket only");
const TOO_LARGE: Refusal = (431, &[], "invalid_request", "the request's headers are too large");

/// Parses a subscriber's handshake request; `None` until it is complete. `is_valid_key` checks an API key.
pub fn handshake(input: &[u8], date: &str, is_valid_key: impl Fn(KeyHash) -> bool) -> Option<Handshake> {
    let (mut head, mut rest, mut response) = (Head::default(), input, Vec::new());
    let result = match head.parse(&mut rest).transpose()? {
        Ok(body) => check_subscriber(&head, body, is_valid_key),
        Err(RequestError::Malformed) => Err(NOT_HTTP),
        Err(RequestError::TooLarge) => Err(TOO_LARGE),
        Err(RequestError::TargetTooLong) => Err(TOO_LONG),
    };
    match result {
        Ok(_) => switch_protocols(&head, date, &mut response),
        Err((status, headers, code, message)) => {
            let (headers, omits_body) = ([headers, &[JSON, VERSION]].concat(), head.method() == b"HEAD");
            let body = format!(r#"{{"error":"{code}","message":"{message}"}}"#).into_bytes();
            Response { status, headers: &headers, body: &body, omits_body, is_last: true }.write(date, &mut response);
        }
    }
    Some(Handshake {
        length: input.len() - rest.len(),
        response,
        is_authenticated: result.map_err(|refusal| refusal.2),
    })
}

/// Returns true if an acceptable handshake has a key.
fn check_subscriber(
    head: &Head,
    body: BodyDecoder,
    is_valid_key: impl Fn(KeyHash) -> bool,
) -> std::result::Result<bool, Refusal> {
    let has_valid_key = head.values("authorization").next().map(|_| bearer_key(head).is_some_and(is_valid_key));
    let query = head.target().splitn(2, |byte| *byte == b'?').nth(1).unwrap_or_default();
    match has_valid_key {
        _ if !matches!(head.method(), b"GET" | b"HEAD") => Err(NOT_GET),
        Some(false) => Err(NO_KEY),
        _ if !query.is_empty() => Err(NO_PARAMETERS),
        _ if !is_valid_handshake(head, body) => Err(NO_WEBSOCKET),
        _ => Ok(has_valid_key.is_some()),
    }
}

/// Encodes an unmasked text frame, as a server sends it.
pub fn frame(text: &[u8]) -> SharedFrame {
    let mut bytes = Vec::with_capacity(text.len() + 10);
    append_frame(text, &mut bytes);
    bytes.into()
}

/// Appends the same frame as [`frame`].
pub fn append_frame(text: &[u8], output: &mut Vec<u8>) {
    let header = FrameHeader { opcode: OpCode::Data(Data::Text), ..FrameHeader::default() };
    header.format(text.len() as u64, output).ok(); // writing to a `Vec` cannot fail
    output.extend_from_slice(text);
}

/// The result of reading a client's input.
pub enum Received {
    /// A text message.
    Text(String),
    /// A binary message.
    Binary,
    /// No complete message.
    Nothing,
    /// The connection is closed.
    Closed,
    /// A protocol violation, with its close code.
    Violation(u16),
}

/// An open WebSocket.
pub struct WebSocketCodec {
    context: WebSocketContext,
}

impl WebSocketCodec {
    /// Creates the state that follows a subscriber's handshake.
    pub fn new() -> Self {
        Self::with_sizes(READ_BUFFER_BYTES, MESSAGE_BYTES_MAX)
    }

    /// Like [`Self::new`], with another initial buffer and message size limit.
    pub fn with_sizes(buffer_bytes: usize, message_bytes_max: usize) -> Self {
        let config = WebSocketConfig::default()
            .read_buffer_size(buffer_bytes)
            .write_buffer_size(0)
            .max_message_size(Some(message_bytes_max))
            .max_frame_size(Some(message_bytes_max));
        Self { context: WebSocketContext::new(Role::Server, Some(config)) }
    }

    /// Reads the next message, advancing `consumed` in `input`. Control frames to send are appended to `responses`.
    pub fn receive(&mut self, input: &[u8], consumed: &mut usize, responses: &mut Vec<u8>) -> Received {
        let mut pipe = Pipe { input, consumed, responses };
        loop {
            return match self.context.read(&mut pipe) {
                Ok(Message::Text(text)) => Received::Text(text.as_str().to_owned()),
                Ok(Message::Binary(_)) => Received::Binary,
                Ok(_) => continue,
                Err(Error::Io(error)) if error.kind() == ErrorKind::WouldBlock => {
                    self.context.flush(&mut pipe).ok(); // writing to a `Vec` cannot fail
                    Received::Nothing
                }
                Err(Error::ConnectionClosed | Error::AlreadyClosed) => Received::Closed,
                Err(Error::Capacity(_)) => Received::Violation(CloseCode::Size.into()),
                Err(Error::Utf8(_)) => Received::Violation(CloseCode::Invalid.into()),
                Err(_) => Received::Violation(CloseCode::Protocol.into()),
            };
        }
    }

    /// Appends a close frame with a code and a machine-readable reason to `responses`.
    pub fn close(&mut self, code: u16, reason: &str, responses: &mut Vec<u8>) {
        let frame = CloseFrame { code: CloseCode::from(code), reason: reason.into() };
        let mut pipe = Pipe { input: &[], consumed: &mut 0, responses };
        self.context.close(&mut pipe, Some(frame)).ok(); // it may be closed already
    }
}

/// The in-memory stream that tungstenite reads and writes.
struct Pipe<'a> {
    input: &'a [u8],
    consumed: &'a mut usize,
    responses: &'a mut Vec<u8>,
}

impl Read for Pipe<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> Result<usize> {
        let length = (&self.input[*self.consumed..]).read(buffer)?;
        *self.consumed += length;
        if length == 0 { Err(ErrorKind::WouldBlock.into()) } else { Ok(length) }
    }
}

impl Write for Pipe<'_> {
    fn write(&mut self, bytes: &[u8]) -> Result<usize> {
        self.responses.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::{Received, WebSocketCodec, frame, handshake};
    use tungstenite::protocol::frame::Frame;
    use tungstenite::protocol::frame::coding::{Data, OpCode};

    const REQUEST: &[u8] =
        b"GET / HTTP/1.1\r\nHost: venue\r\nConnection: keep-alive, Upgrade\r\nUpgrade: websocket\r\n\
        Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nAuthorization: bearer key\r\n\r\n";

    fn masked(mut frame: Frame) -> Vec<u8> {
        let mut bytes = Vec::new();
        frame.header_mut().mask = Some([7, 8, 9, 10]);
        frame.format(&mut bytes).expect("writing to a Vec");
        bytes
    }

    #[test]
    fn the_handshake_waits_for_the_complete_request_and_checks_its_key() {
        assert!((0..REQUEST.len()).all(|length| handshake(&REQUEST[..length], "", |_| true).is_none()));
        let result =
            handshake(REQUEST, "", |key| key == web::auth::message_key("key")).expect("the request is complete");
        assert_eq!((result.length, result.is_authenticated), (REQUEST.len(), Ok(true)));
        assert!(result.response.starts_with(b"HTTP/1.1 101 "));
        let refused = handshake(REQUEST, "", |_| false).expect("the request is complete");
        assert_eq!(refused.is_authenticated, Err("no_key"));
        assert!(refused.response.starts_with(b"HTTP/1.1 401 "));
    }

    #[test]
    fn the_refusal_of_another_version_names_the_supported_one() {
        let request = String::from_utf8_lossy(REQUEST).replace("Version: 13", "Version: 8");
        let refused = handshake(request.as_bytes(), "", |_| true).expect("the request is complete");
        assert!(String::from_utf8_lossy(&refused.response).contains("\r\nSec-WebSocket-Version: 13\r\n"));
    }

    #[test]
    fn messages_are_received_byte_by_byte_and_pings_are_answered() {
        let text = |text: &str, is_final| Frame::message(text.to_owned(), OpCode::Data(Data::Text), is_final);
        let continuation = Frame::message("lo", OpCode::Data(Data::Continue), true);
        let stream = [masked(text("hel", false)), masked(Frame::ping("x")), masked(continuation)].concat();
        let (mut codec, mut responses, mut messages) = (WebSocketCodec::new(), Vec::new(), Vec::new());
        for byte in stream {
            let mut consumed = 0;
            while let Received::Text(text) = codec.receive(&[byte], &mut consumed, &mut responses) {
                messages.push(text);
            }
            assert_eq!(consumed, 1);
        }
        assert_eq!((messages, responses), (vec!["hello".to_owned()], b"\x8a\x01x".to_vec()));
    }

    #[test]
    fn a_frame_has_the_text_after_its_length() {
        assert_eq!(*frame(b"{}"), *b"\x81\x02{}");
        assert_eq!(frame(&[b' '; 300])[..4], [0x81, 126, 1, 44]);
    }
}
