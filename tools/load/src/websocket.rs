//! Many WebSocket market data clients, some of which are slow consumers that never read.

use mio::net::TcpStream;
use mio::{Events, Interest, Poll, Token};
use sequencer_io::error::{Code, Error};
use std::io::{Cursor, ErrorKind, Read, Write};
use std::net::Ipv4Addr;
use std::time::{Duration, Instant};
use tungstenite::protocol::frame::coding::{Control, Data, OpCode};
use tungstenite::protocol::frame::{Frame, FrameHeader};

const READ_BYTES: usize = 256 * 1024;
const SOCKETS_PER_POLL: usize = 4_096;
/// Clients that connect between two polls.
const CONNECT_BATCH: usize = 64;
const MASK: [u8; 4] = [1, 2, 3, 4];
const END_OF_HEAD: &[u8] = b"\r\n\r\n";

/// Totals over all clients.
#[derive(Clone, Copy, Debug, Default)]
pub struct WebSocketTotals {
    /// Messages received.
    pub messages: u64,
    /// Bytes received.
    pub bytes: u64,
    /// Clients that have received a message.
    pub served: u64,
    /// Slow consumers that were disconnected.
    pub cut_off: u64,
    /// Other clients that were disconnected.
    pub lost: u64,
}

struct Client {
    socket: TcpStream,
    is_slow: bool,
    /// The handshake has completed. Stays true after `is_closed` is set.
    is_open: bool,
    is_served: bool,
    is_closed: bool,
    /// An incomplete header, kept for the next read.
    partial: Vec<u8>,
    /// Payload bytes of the current frame that are still to come.
    payload_remaining: u64,
}

/// The WebSocket clients of one benchmark, polled by one thread.
pub struct WebSocketLoad {
    clients: Vec<Client>,
    poll: Poll,
    events: Events,
    buffer: Vec<u8>,
    totals: WebSocketTotals,
}

impl WebSocketLoad {
    /// Connects `clients` clients to a local port. The first `slow_consumers` read nothing after the handshake.
    pub fn new(port: u16, key: &str, clients: usize, slow_consumers: usize) -> Result<Self, Error> {
        let poll = Poll::new().map_err(|error| client_error(&error))?;
        let request = format!(
            "GET / HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
             Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\
             Authorization: Bearer {key}\r\n\r\n"
        );
        let connect = |index: usize, poll: &Poll| -> std::io::Result<Client> {
            let mut socket = std::net::TcpStream::connect((Ipv4Addr::LOCALHOST, port))?;
            socket.write_all(request.as_bytes())?;
            socket.set_nonblocking(true)?;
            let mut socket = TcpStream::from_std(socket);
            poll.registry().register(&mut socket, Token(index), Interest::READABLE)?;
            let is_slow = index < slow_consumers;
            Ok(Client {
                socket,
                is_slow,
                is_open: false,
                is_served: false,
                is_closed: false,
                partial: Vec::new(),
                payload_remaining: 0,
            })
        };
        let (events, buffer) = (Events::with_capacity(SOCKETS_PER_POLL), vec![0; READ_BYTES]);
        let mut load = Self { clients: Vec::new(), poll, events, buffer, totals: WebSocketTotals::default() };
        for index in 0..clients {
            let client = connect(index, &load.poll).map_err(|error| client_error(&error))?;
            load.clients.push(client);
            if index % CONNECT_BATCH == 0 {
                load.poll_sockets(Duration::ZERO)?; // subscribes and responds to pings before the gateway times out
            }
        }
        Ok(load)
    }

    /// Reads for `duration`, and returns the totals since the start.
    pub fn run(&mut self, duration: Duration) -> Result<WebSocketTotals, Error> {
        let deadline = Instant::now() + duration;
        while let Some(time_left) = deadline.checked_duration_since(Instant::now()) {
            self.poll_sockets(time_left)?;
        }
        Ok(self.totals)
    }

    /// Waits up to `timeout` for input, and reads it.
    fn poll_sockets(&mut self, timeout: Duration) -> Result<(), Error> {
        match self.poll.poll(&mut self.events, Some(timeout)) {
            Err(error) if error.kind() != ErrorKind::Interrupted => return Err(client_error(&error)),
            _ => {}
        }
        for event in &self.events {
            let client = &mut self.clients[event.token().0];
            let is_disconnected = event.is_error() || event.is_read_closed();
            if client.is_closed || (client.is_slow && client.is_open && !is_disconnected) {
                continue;
            }
            if is_disconnected || client.read(&mut self.buffer, &mut self.totals).is_err() {
                client.is_closed = true;
                *(if client.is_slow { &mut self.totals.cut_off } else { &mut self.totals.lost }) += 1;
            }
        }
        Ok(())
    }
}

impl Client {
    /// Reads all available input.
    fn read(&mut self, buffer: &mut [u8], totals: &mut WebSocketTotals) -> std::io::Result<()> {
        loop {
            let length = match self.socket.read(buffer) {
                Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
                Ok(length) => length,
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(()),
                Err(error) => return Err(error),
            };
            totals.bytes += length as u64;
            if self.partial.is_empty() {
                self.process(&buffer[..length], totals)?;
            } else {
                let mut partial = std::mem::take(&mut self.partial);
                partial.extend_from_slice(&buffer[..length]);
                self.process(&partial, totals)?;
            }
            if self.is_slow && self.is_open {
                return Ok(());
            }
        }
    }

    fn process(&mut self, mut bytes: &[u8], totals: &mut WebSocketTotals) -> std::io::Result<()> {
        if !self.is_open {
            let Some(end) = bytes.windows(END_OF_HEAD.len()).position(|window| window == END_OF_HEAD) else {
                self.partial = bytes.to_vec();
                return Ok(());
            };
            bytes = &bytes[end + END_OF_HEAD.len()..];
            self.is_open = true;
            self.send(Frame::message(b"{}".to_vec(), OpCode::Data(Data::Text), true))?;
        }
        while !bytes.is_empty() {
            let skipped = self.payload_remaining.min(bytes.len() as u64);
            self.payload_remaining -= skipped;
            bytes = &bytes[skipped as usize..];
            let mut cursor = Cursor::new(bytes);
            let Some((header, length)) = FrameHeader::parse(&mut cursor).map_err(std::io::Error::other)? else {
                self.partial = bytes.to_vec();
                return Ok(());
            };
            bytes = &bytes[cursor.position() as usize..];
            self.payload_remaining = length;
            match header.opcode {
                OpCode::Data(_) => {
                    totals.messages += 1;
                    totals.served += u64::from(!std::mem::replace(&mut self.is_served, true));
                }
                OpCode::Control(Control::Ping) => self.send(Frame::pong(Vec::new()))?,
                OpCode::Control(_) => {}
            }
        }
        Ok(())
    }

    fn send(&mut self, mut frame: Frame) -> std::io::Result<()> {
        frame.header_mut().mask = Some(MASK);
        let mut bytes = Vec::new();
        frame.format(&mut bytes).map_err(std::io::Error::other)?;
        self.socket.write_all(&bytes)
    }
}

fn client_error(error: &std::io::Error) -> Error {
    Error::new(Code::Disconnected, format!("a market data client failed: {error}"))
}
