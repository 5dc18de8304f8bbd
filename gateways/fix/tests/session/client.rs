//! A test client. Messages are abbreviated: `|` for SOH, and no BeginString, CompIDs, SendingTime, BodyLength or
//! CheckSum.

use crate::acceptor::Acceptor;
use fix::session::dictionary::Dictionary;
use fix::wire::frames::checksum;
use fix::wire::message::Parser;
use fix::wire::tags::Tag;
use fix::wire::time::write_time;
use std::rc::Rc;

const OMITTED: [Tag; 6] = [8, 9, 10, 49, 52, 56];
const ORIG_SENDING_TIME: Tag = 122;

pub struct Client {
    pub acceptor: Acceptor,
    version: &'static str,
    name: &'static str,
}

impl Client {
    /// Connects with FIX 4.4, without logging on.
    pub fn new() -> Self {
        Self::with_version("FIX.4.4", "TW44", include_str!("../../dictionaries/fix44.txt"))
    }

    /// Connects with FIX 5.0 SP2, without logging on.
    pub fn over_fixt() -> Self {
        Self::with_version("FIXT.1.1", "TW11", include_str!("../../dictionaries/fix50sp2.txt"))
    }

    fn with_version(version: &'static str, name: &'static str, dictionary: &str) -> Self {
        let dictionary = Dictionary::read(dictionary).expect("a dictionary");
        let mut acceptor = Acceptor::new(version, name, Rc::new(dictionary));
        acceptor.connect();
        Self { acceptor, version, name }
    }

    /// Connects, and logs on with sequence number 1.
    pub fn logged_on(heartbeat_s: u64) -> Self {
        let mut client = Self::new();
        client.send(&format!("35=A|34=1|98=0|108={heartbeat_s}"));
        client.expect(&format!("35=A|34=1|98=0|108={heartbeat_s}"));
        client
    }

    /// Changes the `BeginString` of later messages.
    pub fn set_begin_string(&mut self, version: &'static str) {
        self.version = version;
    }

    /// Drops the connection and reconnects.
    pub fn reconnect(&mut self) {
        self.acceptor.connection = None;
        self.acceptor.connect();
    }

    /// Reconnects for the first time in a trading day that began `seconds` ago.
    pub fn reconnect_in_new_day(&mut self, seconds: i64) {
        self.reconnect();
        let began_ns = self.acceptor.log.now_ns - seconds * 1_000_000_000;
        self.acceptor.connection.as_mut().expect("a connection").session.begin_day(began_ns);
    }

    /// Sends a message. `SendingTime` defaults to the current time, and `122=NOW` is replaced by it.
    pub fn send(&mut self, fields: &str) {
        let time = write_time(self.acceptor.log.now_ns);
        let now = std::str::from_utf8(&time).expect("digits");
        let (kind, rest) = fields.split_once('|').expect("a type and more");
        let sending = if rest.contains("|52=") { String::new() } else { format!("52={now}|") };
        let sender = if rest.contains("|49=") { String::new() } else { format!("49={}|", self.name) };
        let body = format!("{kind}|{sender}56=ISLD|{sending}{rest}|")
            .replace("122=NOW", &format!("122={now}"))
            .replace('|', "\x01");
        let head = format!("8={}\x019={}\x01{body}", self.version, body.len());
        let message = format!("{head}10={:03}\x01", checksum(head.as_bytes()));
        self.acceptor.receive(message.as_bytes());
    }

    /// Asserts the exact next message. `OrigSendingTime` appears without its value.
    pub fn expect(&mut self, fields: &str) {
        let message = self.acceptor.next().map(|message| abbreviated(&message));
        assert_eq!(message.as_deref(), Some(fields));
    }

    /// Asserts that nothing arrives for `seconds`.
    pub fn expect_silence_for(&mut self, seconds: i64) {
        self.wait(seconds);
        let connection = self.acceptor.connection.as_mut().expect("the connection is still open");
        assert_eq!(connection.out.pop_front().map(|message| abbreviated(&message)), None);
    }

    /// Advances the clock. Messages that arrive meanwhile stay queued.
    pub fn wait(&mut self, seconds: i64) {
        let until_ns = self.acceptor.log.now_ns + seconds * 1_000_000_000;
        while self.acceptor.log.now_ns < until_ns {
            self.acceptor.tick();
        }
    }

    /// Asserts that the acceptor closes the connection without another message.
    pub fn assert_disconnected(&mut self) {
        assert_eq!(self.acceptor.next().map(|message| abbreviated(&message)), None);
        assert!(self.acceptor.connection.is_none(), "the connection is still open");
    }
}

fn abbreviated(message: &[u8]) -> String {
    let mut parser = Parser::default();
    let message = parser.read(message).expect("fields");
    let written = message.fields().filter(|(tag, _)| !OMITTED.contains(tag)).map(|(tag, value)| match tag {
        ORIG_SENDING_TIME => "122".into(),
        _ => format!("{tag}={}", String::from_utf8_lossy(value)),
    });
    written.collect::<Vec<_>>().join("|")
}
