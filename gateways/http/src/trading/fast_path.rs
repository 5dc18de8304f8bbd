//! Recognises a plain `POST /orders` in the bytes of a connection, so that it can skip the ASGI application. Any other
//! request is left to the application.

use httparse::{Header, Status};

const REQUEST_LINE: &[u8] = b"POST /orders HTTP/1.1\r\n";
const HEADERS_MAX: usize = 32;
/// Maximum request size on the fast path. Longer requests are left to the application.
const BYTES_MAX: usize = 1 << 16;

/// The classification of the bytes that a connection has received.
#[derive(Debug, PartialEq, Eq)]
pub enum FastPathInput<'a> {
    /// Exactly one complete, plain order request.
    Order(OrderRequest<'a>),
    /// A prefix of a possible order request.
    Incomplete,
    /// Any other request, which the application handles.
    Other,
}

/// The relevant parts of a `POST /orders` request.
#[derive(Debug, PartialEq, Eq)]
pub struct OrderRequest<'a> {
    /// The request's body, not yet parsed.
    pub body: &'a [u8],
    /// Value of the `Authorization` header.
    pub authorization: &'a [u8],
    /// Value of the `Idempotency-Key` header.
    pub key: Option<&'a [u8]>,
}

impl<'a> FastPathInput<'a> {
    /// Classifies `data`, which must start at the first byte of a request.
    pub fn read(data: &'a [u8]) -> Self {
        if !data.starts_with(REQUEST_LINE) {
            return if REQUEST_LINE.starts_with(data) { Self::Incomplete } else { Self::Other };
        }
        let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
        let head = match httparse::parse_headers(&data[REQUEST_LINE.len()..], &mut headers) {
            Ok(Status::Complete((length, headers))) => {
                Head::read(headers).map(|head| (head, REQUEST_LINE.len() + length))
            }
            Ok(Status::Partial) if data.len() <= BYTES_MAX => return Self::Incomplete,
            _ => None,
        };
        let Some((head, head_length)) = head.filter(|(_, head_length)| has_crlf_lines(&data[..*head_length])) else {
            return Self::Other;
        };
        match head_length + head.content_length {
            end if end > BYTES_MAX || end < data.len() => Self::Other,
            end if end > data.len() => Self::Incomplete,
            _ => Self::Order(OrderRequest {
                body: &data[head_length..],
                authorization: head.authorization,
                key: head.key,
            }),
        }
    }
}

/// Returns true if every line ends in CRLF. HTTP parsers disagree about other line endings.
fn has_crlf_lines(head: &[u8]) -> bool {
    head.iter().enumerate().all(|(index, byte)| *byte != b'\n' || head[index - 1] == b'\r')
}

struct Head<'a> {
    content_length: usize,
    authorization: &'a [u8],
    key: Option<&'a [u8]>,
}

impl<'a> Head<'a> {
    /// Returns `None` if a header needs special handling, or if a relevant one is repeated or missing.
    fn read(headers: &[Header<'a>]) -> Option<Self> {
        let [mut length, mut authorization, mut key] = [const { None }; 3];
        for header in headers {
            let slot = match header.name.len() {
                14 if header.name.eq_ignore_ascii_case("content-length") => &mut length,
                13 if header.name.eq_ignore_ascii_case("authorization") => &mut authorization,
                15 if header.name.eq_ignore_ascii_case("idempotency-key") => &mut key,
                10 if header.name.eq_ignore_ascii_case("connection") => {
                    if !header.value.split(|byte| *byte == b',').all(is_harmless_option) {
                        return None;
                    }
                    continue;
                }
                7 if header.name.eq_ignore_ascii_case("upgrade") && header.value == b"h2c" => continue,
                _ if SPECIAL_HEADERS.iter().any(|name| header.name.eq_ignore_ascii_case(name)) => return None,
                _ => continue,
            };
            if slot.replace(header.value).is_some() {
                return None;
            }
        }
        Some(Self { content_length: read_length(length?)?, authorization: authorization?, key })
    }
}

/// Parses a `Content-Length` of one to six digits.
fn read_length(text: &[u8]) -> Option<usize> {
    let digit = |byte: &u8| byte.is_ascii_digit().then(|| usize::from(byte - b'0'));
    let is_short = (1..=6).contains(&text.len());
    is_short.then(|| text.iter().try_fold(0, |number, byte| Some(number * 10 + digit(byte)?)))?
}

const SPECIAL_HEADERS: [&str; 4] = ["origin", "expect", "transfer-encoding", "upgrade"];

/// Returns true for a `Connection` option that leaves the connection unchanged. Responding in HTTP/1.1 declines an
/// offer of HTTP/2.
fn is_harmless_option(option: &[u8]) -> bool {
    [&b"keep-alive"[..], b"upgrade", b"http2-settings"]
        .iter()
        .any(|name| option.trim_ascii().eq_ignore_ascii_case(name))
}

#[cfg(test)]
mod tests {
    use super::FastPathInput;

    const BODY: &str = r#"{"instrument":"OAK","side":"sell","quantity":3,"price":"1.25"}"#;

    fn read(data: &str) -> FastPathInput<'_> {
        FastPathInput::read(data.as_bytes())
    }

    fn request(headers: &str, body: &str) -> String {
        let length = body.len();
        format!("POST /orders HTTP/1.1\r\nauthorization: Bearer k\r\n{headers}Content-Length: {length}\r\n\r\n{body}")
    }

    #[test]
    fn an_order_request_yields_its_headers_and_body() {
        let data = request("Connection: Keep-Alive\r\nIdempotency-Key: a b \r\nHost: x\r\n", BODY);
        let FastPathInput::Order(order) = read(&data) else { panic!("{:?}", read(&data)) };
        assert_eq!((order.authorization, order.key), (&b"Bearer k"[..], Some(&b"a b"[..])));
        assert_eq!(order.body, BODY.as_bytes());
    }

    #[test]
    fn an_offer_of_http_2_is_ignored() {
        let data = request("Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMA\r\n", BODY);
        assert!(matches!(read(&data), FastPathInput::Order(_)));
    }

    #[test]
    fn every_prefix_of_an_order_request_is_incomplete() {
        let data = request("", BODY);
        for end in 0..data.len() {
            assert_eq!(read(&data[..end]), FastPathInput::Incomplete, "{}", &data[..end]);
        }
    }

    #[test]
    fn unusual_requests_are_left_to_the_application() {
        let longer = request("", BODY) + "G";
        let bare = request("", BODY).replace("\r\n", "\n");
        let folded = request("X: a\r\n b\r\n", BODY);
        for data in [
            &longer,
            &bare,
            &folded,
            "GET /orders HTTP/1.1\r\n",
            "POST /orders HTTP/1.0\r\n",
            "POST /orders?x HTTP/1.1\r\n",
        ] {
            assert_eq!(read(data), FastPathInput::Other, "{data}");
        }
        for header in [
            "Authorization: Bearer j",
            "Content-Length: 62",
            "Transfer-Encoding: chunked",
            "Connection: close",
            "Connection: upgrade, close",
            "Upgrade: websocket",
            "Origin: http://x",
            "Expect: 100-continue",
            "Idempotency-Key: a\r\nidempotency-key: b",
            "Content-Length : 1",
        ] {
            assert_eq!(read(&request(&format!("{header}\r\n"), BODY)), FastPathInput::Other, "{header}");
        }
        for length in ["", "-1", "+1", "1 1", "0x10", "9999999", "65536"] {
            let data = request("", BODY).replace("Content-Length: 62", &format!("Content-Length: {length}"));
            assert_eq!(read(&data), FastPathInput::Other, "{length}");
        }
    }
}
