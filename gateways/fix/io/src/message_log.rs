//! The human-readable message log: one line per message, with its time, and `|` for SOH. Passwords are masked. Market
//! data is omitted, because with hundreds of clients it would fill a disk.

use fix::wire::frames::{SOH, ScanResult, find, number};
use fix::wire::message::Parser;
use fix::wire::tags::{LOGON, Tag};
use fix::wire::time::write_time;

/// `RawData` (96), `Password` (554) and `NewPassword` (925).
const SECRET_TAGS: [Tag; 3] = [96, 554, 925];
/// `MsgType` (35) of market data snapshots and incremental refreshes.
const MARKET_DATA_TYPES: [&[u8]; 2] = [b"35=W", b"35=X"];
/// Buffer size at which the lines must be written.
const BYTES_MAX: usize = 256 * 1024;

/// Log lines not yet written.
#[derive(Default)]
pub struct MessageLog {
    pub is_enabled: bool,
    lines: Vec<u8>,
    parser: Parser,
}

impl MessageLog {
    /// Creates a log, which stays empty unless `is_enabled`.
    pub fn new(is_enabled: bool) -> Self {
        Self { is_enabled, ..Self::default() }
    }

    /// Logs bytes received from a client.
    pub fn received(&mut self, stream: &[u8], now_ns: i64) {
        self.add(b" < ", stream, now_ns);
    }

    /// Logs bytes sent to a client.
    pub fn sent(&mut self, stream: &[u8], now_ns: i64) {
        self.add(b" > ", stream, now_ns);
    }

    /// Returns true if the lines should be taken at once.
    pub fn is_full(&self) -> bool {
        self.lines.len() >= BYTES_MAX
    }

    /// Takes the lines.
    pub fn take(&mut self) -> Vec<u8> {
        let buffer = Vec::with_capacity(self.lines.len());
        std::mem::replace(&mut self.lines, buffer)
    }

    fn add(&mut self, direction: &[u8], mut stream: &[u8], now_ns: i64) {
        while self.is_enabled && !stream.is_empty() {
            let (frame, is_message) = match find(stream) {
                ScanResult::Message(message) => (message, true),
                ScanResult::Garbled(length) => (&stream[..length], false),
                ScanResult::Incomplete => (stream, false),
            };
            stream = &stream[frame.len()..];
            if frame.split(|byte| *byte == SOH).nth(2).is_some_and(|kind| MARKET_DATA_TYPES.contains(&kind)) {
                continue;
            }
            self.lines.extend_from_slice(&write_time(now_ns));
            self.lines.extend_from_slice(direction);
            match self.parser.read(frame).filter(|message| is_message && message.kind() == LOGON) {
                None if is_message => self.lines.extend(frame.iter().map(|byte| printable(*byte))),
                None => self.add_garbled(frame),
                Some(logon) => {
                    for (tag, value) in logon.fields() {
                        let value = if SECRET_TAGS.contains(&tag) { b"***" } else { value };
                        self.lines.extend_from_slice(tag.to_string().as_bytes());
                        self.lines.push(b'=');
                        self.lines.extend(value.iter().map(|byte| printable(*byte)));
                        self.lines.push(b'|');
                    }
                }
            }
            self.lines.push(b'\n');
        }
    }

    /// Logs garbled bytes. Passwords are masked, because the bytes may be a logon with a wrong length or checksum.
    fn add_garbled(&mut self, bytes: &[u8]) {
        for field in bytes.split_inclusive(|byte| *byte == SOH) {
            let tag = field.split(|byte| *byte == b'=').next().unwrap_or_default();
            if number(tag).is_some_and(|tag| SECRET_TAGS.contains(&(tag as Tag))) {
                self.lines.extend(tag.iter().chain(b"=***|"));
            } else {
                self.lines.extend(field.iter().map(|byte| printable(*byte)));
            }
        }
    }
}

/// Replaces control characters, so that a client cannot inject lines or terminal escapes.
fn printable(byte: u8) -> u8 {
    match byte {
        SOH => b'|',
        0..=31 | 127 => b'?',
        _ => byte,
    }
}

#[cfg(test)]
mod tests {
    use super::MessageLog;
    use fix::wire::tags::{LOGON, TEXT};
    use fix::wire::write::{CompIds, Header, Writer};

    #[test]
    fn each_message_is_one_line_and_passwords_are_masked() {
        let comp_ids = CompIds {
            version: b"FIX.4.4"[..].into(),
            sender: b"A"[..].into(),
            target: b"B"[..].into(),
            ..CompIds::default()
        };
        let mut writer = Writer::default();
        for kind in [LOGON, b"W", b"j"] {
            let header = Header { kind, number: 1, sending_ns: 0, original_ns: None, route: &[] };
            writer.message(&comp_ids, &header, |body| {
                body.field(TEXT, b"two\nlines");
                body.field(554, b"secret");
            });
        }
        let mut log = MessageLog::new(false);
        log.received(writer.bytes(), 0);
        assert!(log.take().is_empty(), "the log is off");
        log = MessageLog::new(true);
        log.received(&[writer.bytes(), b"rubbish"].concat(), 1_000_000_000);
        let lines = String::from_utf8(log.take()).expect("text");
        let lines: Vec<_> = lines.lines().collect();
        assert_eq!(lines.len(), 3);
        assert!(lines[0].starts_with("19700101-00:00:01.000 < 8=FIX.4.4|9="), "{}", lines[0]);
        assert!(lines[0].contains("|58=two?lines|554=***|10="), "{}", lines[0]);
        assert!(lines[1].contains("|554=secret|"), "only a logon has a password there");
        assert_eq!(lines[2], "19700101-00:00:01.000 < rubbish");
    }

    #[test]
    fn the_password_of_a_garbled_logon_is_masked() {
        let mut log = MessageLog::new(true);
        log.received(b"8=FIX.4.4\x019=16\x0135=A\x01554=secret\x0110=999\x01", 0);
        assert_eq!(log.take(), b"19700101-00:00:00.000 < 8=FIX.4.4|9=16|35=A|554=***|10=999|\n");
    }
}
