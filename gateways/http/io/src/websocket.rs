//! The server side of the WebSocket protocol, without I/O: the handshake, framing and control frames.

use std::io::{ErrorKind, Read, Result, Write};
use tungstenite::handshake::machine::TryParse;
use tungstenite::handshake::server::{Request, create_response, write_response};
use tungstenite::http::header::AUTHORIZATION;
use tungstenite::protocol::frame::coding::{CloseCode, Data, OpCode};
use tungstenite::protocol::frame::{CloseFrame, FrameHeader};
use tungstenite::protocol::{Role, WebSocketConfig, WebSocketContext};
use tungstenite::{Error, Message};
use web::market::topic::SharedFrame;

/// A refused handshake names the supported version (RFC 6455, 4.4).
pub const VERSION_HEADER: &str = "Sec-WebSocket-Version: 13";

/// Maximum size of a subscriber's handshake request.
const HANDSHAKE_BYTES_MAX: usize = 8 * 1024;
/// Maximum size of a client's message: enough for a thousand symbols.
const MESSAGE_BYTES_MAX: usize = 16 * 1024;
/// Initial read buffer, which every idle client holds.
const READ_BUFFER_BYTES: usize = 64;

/// The payload of a ping, which distinguishes its pong from an unsolicited one.
const PING: &[u8] = b"ping";
const BEARER: &str = "bearer ";
const NOT_HTTP: &str = r#"{"error":"invalid_request","message":"this is not an HTTP request"}"#;
const NO_KEY: &str = r#"{"error":"no_key","message":"send an API key of this gateway as `Authorization: Bearer KEY`"}"#;
const NO_PARAMETERS: &str =
    r#"{"error":"invalid_request","message":"this endpoint takes no parameters; subscribe with the first message"}"#;
const NO_WEBSOCKET: &str = r#"{"error":"no_websocket","message":"this port serves market data over WebSocket only"}"#;

/// The result of a client's handshake.
pub struct Handshake {
    /// Length of the request.
    pub length: usize,
    /// The HTTP response.
    pub response: Vec<u8>,
    /// True if the request carried a valid key. `None` if the handshake was refused, and the connection must be closed.
    pub is_authenticated: Option<bool>,
}

/// Parses the handshake request; `None` until it is complete. `is_valid_key` checks an API key.
pub fn handshake(input: &[u8], is_valid_key: impl Fn(&str) -> bool) -> Option<Handshake> {
    let refused = |length, status, text| Handshake { length, response: refusal(status, text), is_authenticated: None };
    let (length, request) = match Request::try_parse(input) {
        Ok(None) if input.len() < HANDSHAKE_BYTES_MAX => return None,
        Ok(Some(parsed)) => parsed,
        _ => return Some(refused(input.len(), "400 Bad Request", NOT_HTTP)),
    };
    let has_valid_key = request.headers().get(AUTHORIZATION).map(|value| {
        let text = String::from_utf8_lossy(value.as_bytes());
        let is_bearer = text.get(..BEARER.len()).is_some_and(|scheme| scheme.eq_ignore_ascii_case(BEARER));
        is_bearer && is_valid_key(text[BEARER.len()..].trim())
    });
    if has_valid_key == Some(false) {
        return Some(refused(length, "401 Unauthorized\r\nWWW-Authenticate: Bearer", NO_KEY));
    }
    if request.uri().query().is_some_and(|query| !query.is_empty()) {
        return Some(refused(length, "422 Unprocessable Content", NO_PARAMETERS));
    }
    let mut response = Vec::new();
    let is_upgraded = create_response(&request).and_then(|head| write_response(&mut response, &head)).is_ok();
    if !is_upgraded {
        return Some(refused(length, "426 Upgrade Required\r\nUpgrade: websocket", NO_WEBSOCKET));
    }
    Some(Handshake { length, response, is_authenticated: Some(has_valid_key.is_some()) })
}

fn refusal(status: &str, text: &str) -> Vec<u8> {
    let head = format!("HTTP/1.1 {status}\r\nConnection: close\r\nContent-Type: application/json");
    format!("{head}\r\n{VERSION_HEADER}\r\nContent-Length: {}\r\n\r\n{text}", text.len()).into_bytes()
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
    awaits_pong: bool,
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
        Self { context: WebSocketContext::new(Role::Server, Some(config)), awaits_pong: false }
    }

    /// Appends a ping to `responses`. Returns false instead if the last one has no pong yet.
    pub fn ping(&mut self, responses: &mut Vec<u8>) -> bool {
        let mut pipe = Pipe { input: &[], consumed: &mut 0, responses };
        !std::mem::replace(&mut self.awaits_pong, true)
            && self.context.write(&mut pipe, Message::Ping(PING.into())).is_ok()
    }

    /// Reads the next message, advancing `consumed` in `input`. Control frames to send are appended to `responses`.
    pub fn receive(&mut self, input: &[u8], consumed: &mut usize, responses: &mut Vec<u8>) -> Received {
        let mut pipe = Pipe { input, consumed, responses };
        loop {
            return match self.context.read(&mut pipe) {
                Ok(Message::Text(text)) => Received::Text(text.as_str().to_owned()),
                Ok(Message::Binary(_)) => Received::Binary,
                Ok(Message::Pong(payload)) => {
                    self.awaits_pong &= payload != PING;
                    continue;
                }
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
        assert!((0..REQUEST.len()).all(|length| handshake(&REQUEST[..length], |_| true).is_none()));
        let result = handshake(REQUEST, |key| key == "key").expect("the request is complete");
        assert_eq!((result.length, result.is_authenticated), (REQUEST.len(), Some(true)));
        assert!(result.response.starts_with(b"HTTP/1.1 101 "));
        let refused = handshake(REQUEST, |_| false).expect("the request is complete");
        assert_eq!(refused.is_authenticated, None);
        assert!(refused.response.starts_with(b"HTTP/1.1 401 "));
    }

    #[test]
    fn the_refusal_of_another_version_names_the_supported_one() {
        let request = String::from_utf8_lossy(REQUEST).replace("Version: 13", "Version: 8");
        let refused = handshake(request.as_bytes(), |_| true).expect("the request is complete");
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
