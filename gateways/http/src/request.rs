//! HTTP/1.1 requests (RFC 9112): the head, and the framing of the body. Input that a proxy might frame differently
//! is refused.

use crate::limits::{HEAD_BYTES_MAX, HEADERS_MAX};
use httparse::Status;
use std::mem::MaybeUninit;
use std::ops::Range;

/// The reason why a connection's input is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestError {
    /// It is not valid HTTP/1.
    Malformed,
    /// A head or a line exceeds its limit.
    TooLarge,
    /// The request line alone exceeds the limit of a head.
    TargetTooLong,
}

/// A request line and its headers. A connection reuses one for all its requests.
#[derive(Clone, Debug, Default)]
pub struct Head {
    bytes: Vec<u8>,
    method: Range<usize>,
    target: Range<usize>,
    headers: Vec<[Range<usize>; 2]>,
    /// False for HTTP/1.0.
    pub is_http_1_1: bool,
    is_persistent: bool,
}

impl Head {
    /// Takes a head from the start of `input`, and returns the decoder of its body; `None` until it is complete.
    pub fn parse(&mut self, input: &mut &[u8]) -> Result<Option<BodyDecoder>, RequestError> {
        let mut headers = [const { MaybeUninit::uninit() }; HEADERS_MAX];
        let (mut request, window) = (httparse::Request::new(&mut []), &input[..input.len().min(HEAD_BYTES_MAX)]);
        let status = request.parse_with_uninit_headers(window, &mut headers);
        let (method, target) = (request.method.unwrap_or_default(), request.path.unwrap_or_default());
        let (bytes, rest) = match status {
            Ok(Status::Complete(length)) => input.split_at(length),
            Ok(Status::Partial) if window.len() < HEAD_BYTES_MAX => return Ok(None),
            Ok(Status::Partial) if request.version.is_none() => {
                return self.refuse(method, RequestError::TargetTooLong);
            }
            Ok(Status::Partial) | Err(httparse::Error::TooManyHeaders) => {
                return self.refuse(method, RequestError::TooLarge);
            }
            Err(_) => return self.refuse(method, RequestError::Malformed),
        };
        if has_bare_line_feed(bytes.trim_ascii_start()) || !target.is_ascii() {
            return self.refuse(method, RequestError::Malformed);
        }
        let range = |part: &[u8]| {
            let start = if part.is_empty() { 0 } else { part.as_ptr().addr() - bytes.as_ptr().addr() };
            start..start + part.len()
        };
        let start = bytes.len() - bytes.trim_ascii_start().len(); // httparse returns common methods as constants
        (self.method, self.target) = (start..start + method.len(), range(target.as_bytes()));
        self.is_http_1_1 = request.version == Some(1);
        self.headers.clear();
        self.headers.extend(request.headers.iter().map(|header| [range(header.name.as_bytes()), range(header.value)]));
        bytes.clone_into(&mut self.bytes);
        self.headers.iter().for_each(|[name, _]| self.bytes[name.clone()].make_ascii_lowercase());
        self.is_persistent = self.is_http_1_1 && !self.has_token("connection", "close") && !self.is_websocket();
        *input = rest;
        self.body_decoder().filter(|_| self.has_valid_host()).ok_or(RequestError::Malformed).map(Some)
    }

    /// Keeps only the method of an unreadable head, because the response to `HEAD` has no body.
    fn refuse<T>(&mut self, method: &str, error: RequestError) -> Result<T, RequestError> {
        *self = Self { bytes: method.into(), method: 0..method.len(), ..Self::default() };
        Err(error)
    }

    /// Returns true for one valid `Host`. HTTP/1.0 may omit it (RFC 9112, 3.2).
    fn has_valid_host(&self) -> bool {
        let mut hosts = self.values("host");
        hosts.next().map_or(!self.is_http_1_1, is_host_and_port) && hosts.next().is_none()
    }

    fn body_decoder(&self) -> Option<BodyDecoder> {
        let (mut lengths, mut encodings) = (self.values("content-length"), self.values("transfer-encoding"));
        let decoder = match (lengths.next(), encodings.next()) {
            (None, None) => BodyDecoder::Length(0),
            (Some(length), None) => BodyDecoder::Length(decimal(length)?),
            (None, Some(encoding)) if encoding.eq_ignore_ascii_case(b"chunked") => BodyDecoder::ChunkSize,
            _ => return None,
        };
        lengths.chain(encodings).next().is_none().then_some(decoder)
    }

    /// Returns the whole head.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns the method.
    pub fn method(&self) -> &[u8] {
        &self.bytes[self.method.clone()]
    }

    /// Returns the target, including its query.
    pub fn target(&self) -> &[u8] {
        &self.bytes[self.target.clone()]
    }

    /// Returns each header's lower-case name and its value.
    pub fn headers(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        self.headers.iter().map(|[name, value]| (&self.bytes[name.clone()], &self.bytes[value.clone()]))
    }

    /// Returns the values of the headers with this lower-case name.
    pub fn values(&self, name: &'static str) -> impl Iterator<Item = &[u8]> {
        self.headers().filter(move |header| header.0 == name.as_bytes()).map(|header| header.1)
    }

    /// Returns true if a header lists this token.
    pub fn has_token(&self, name: &'static str, token: &str) -> bool {
        let mut tokens = self.values(name).flat_map(|value| value.split(|byte| *byte == b','));
        tokens.any(|each| each.trim_ascii().eq_ignore_ascii_case(token.as_bytes()))
    }

    /// Returns true if another request may follow this one's response.
    pub fn is_persistent(&self) -> bool {
        self.is_persistent
    }

    /// Returns true for a WebSocket handshake. Offers of other protocols are ignored (RFC 9110, 7.8). HTTP/1.0 is
    /// accepted despite that section, as in earlier releases: a proxy may use it by default.
    pub fn is_websocket(&self) -> bool {
        self.has_token("upgrade", "websocket") && self.has_token("connection", "upgrade")
    }
}

/// The part of a body that comes next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BodyDecoder {
    /// Its last bytes.
    Length(u64),
    /// The line that begins a chunk.
    ChunkSize,
    /// The remaining bytes of a chunk, and then an empty line.
    Chunk(u64),
    /// Trailer fields, which are ignored, and then an empty line.
    Trailers,
}

impl BodyDecoder {
    /// Returns true once the body has ended.
    pub fn is_complete(self) -> bool {
        self == Self::Length(0)
    }

    /// Moves as much of the body as has arrived from `input` to `body`.
    pub fn decode(&mut self, input: &mut &[u8], body: &mut Vec<u8>) -> Result<(), RequestError> {
        while !self.is_complete() && !input.is_empty() {
            if let Self::Length(remaining) | Self::Chunk(remaining @ 1..) = self {
                let (part, rest) = input.split_at((*remaining).min(input.len() as u64) as usize);
                body.extend_from_slice(part);
                (*input, *remaining) = (rest, *remaining - part.len() as u64);
                continue;
            }
            let Some(line) = take_line(input)? else { break };
            *self = match (*self, line) {
                (Self::ChunkSize, _) if line[0].is_ascii_hexdigit() => match httparse::parse_chunk_size(line) {
                    Ok(Status::Complete((_, 0))) => Self::Trailers,
                    Ok(Status::Complete((_, size))) => Self::Chunk(size),
                    _ => return Err(RequestError::Malformed),
                },
                (Self::Chunk(_), b"\r\n") => Self::ChunkSize,
                (Self::Trailers, b"\r\n") => Self::Length(0),
                (Self::Trailers, _) if httparse::parse_headers(line, &mut [httparse::EMPTY_HEADER]).is_ok() => *self,
                _ => return Err(RequestError::Malformed),
            };
        }
        Ok(())
    }
}

fn take_line<'a>(input: &mut &'a [u8]) -> Result<Option<&'a [u8]>, RequestError> {
    match input.iter().take(HEAD_BYTES_MAX).position(|byte| *byte == b'\n') {
        Some(end) if input[..end].ends_with(b"\r") => Ok(input.split_off(..=end)),
        Some(_) => Err(RequestError::Malformed),
        None if input.len() < HEAD_BYTES_MAX => Ok(None),
        None => Err(RequestError::TooLarge),
    }
}

/// Returns true for a name or an IP address, with an optional port (RFC 3986, 3.2.2).
fn is_host_and_port(text: &[u8]) -> bool {
    let digits = text.iter().rev().take_while(|byte| byte.is_ascii_digit()).count();
    let host = text[..text.len() - digits].strip_suffix(b":").unwrap_or(text);
    let is_in_name = |byte: &u8| byte.is_ascii_alphanumeric() || b".-_~%!$&'()*+,;=".contains(byte);
    match host {
        [b'[', address @ .., b']'] => address.iter().all(|byte| is_in_name(byte) || *byte == b':'),
        name => name.iter().all(is_in_name),
    }
}

fn has_bare_line_feed(head: &[u8]) -> bool {
    head.windows(2).any(|pair| pair[1] == b'\n' && pair[0] != b'\r')
}

/// Parses a number that consists only of digits.
pub(crate) fn decimal(text: &[u8]) -> Option<u64> {
    str::from_utf8(text).ok().filter(|text| !text.starts_with('+'))?.parse().ok()
}
