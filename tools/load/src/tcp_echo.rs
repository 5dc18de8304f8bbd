//! A bare echo over loopback TCP between two blocking threads: the hop that any gateway adds.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::time::{Duration, Instant};

/// About the size of an order or a report.
const MESSAGE_BYTES: usize = 200;

/// Times round trips for `duration`, at least one, and returns them in nanoseconds.
pub fn run(duration: Duration) -> io::Result<Vec<u64>> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let (client, (mut server, _)) = (TcpStream::connect(listener.local_addr()?)?, listener.accept()?);
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    std::thread::scope(|scope| {
        scope.spawn(move || {
            let mut message = [0; MESSAGE_BYTES];
            while server.read_exact(&mut message).and_then(|()| server.write_all(&message)).is_ok() {}
        });
        time_round_trips(client, duration) // closes the socket, which ends the thread
    })
}

fn time_round_trips(mut socket: TcpStream, duration: Duration) -> io::Result<Vec<u64>> {
    let (start, mut message, mut latencies_ns) = (Instant::now(), [0; MESSAGE_BYTES], Vec::new());
    while latencies_ns.is_empty() || start.elapsed() < duration {
        let sent = Instant::now();
        socket.write_all(&message)?;
        socket.read_exact(&mut message)?;
        latencies_ns.push(sent.elapsed().as_nanos() as u64);
    }
    Ok(latencies_ns)
}
