//! The ring in shared memory.

use journal_io::broadcast::{Notifier, Received, Receiver, Transmitter};
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

const CAPACITY_BYTES: usize = 4096;
/// Only ends a hang.
const TIMEOUT: Duration = Duration::from_secs(60);

struct Folder(PathBuf);

impl Folder {
    fn new(name: &str) -> Self {
        let path = PathBuf::from(format!("/tmp/seriatim-broadcast-{}-{name}", std::process::id()));
        fs::create_dir_all(&path).unwrap();
        Self(path)
    }

    fn ring(&self, last_key: u64) -> (Transmitter, Receiver) {
        (Transmitter::create(&self.0, CAPACITY_BYTES, last_key).unwrap(), Receiver::open(&self.0).unwrap())
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        fs::remove_dir_all(&self.0).ok();
    }
}

fn result(receiver: &Receiver, key: u64) -> Received {
    receiver.receive(key, &mut Vec::new())
}

#[test]
fn a_reader_gets_the_first_message_at_or_after_its_key_or_learns_why_not() {
    use Received::{Closed, Message, Missed, NotYet};
    let folder = Folder::new("keys");
    let (mut transmitter, receiver) = folder.ring(10);
    assert_eq!([10, 11].map(|key| result(&receiver, key)), [Missed, NotYet]);
    transmitter.transmit(12, &[b"ab", b"c"]);
    transmitter.transmit(12, &[b"repeated"]);
    transmitter.transmit(13, &[&[0; CAPACITY_BYTES]]);
    transmitter.skip(15);
    transmitter.transmit(16, &[]);
    let results = [10, 11, 12, 13, 14, 15, 16, 17].map(|key| result(&receiver, key));
    assert_eq!(results, [Missed, Message(12), Message(12), Missed, Missed, Missed, Message(16), NotYet]);
    drop(transmitter);
    let mut message = vec![7];
    assert_eq!((receiver.receive(11, &mut message), &message[..]), (Message(12), &b"abc"[..]));
    assert_eq!(result(&receiver, 17), Closed);
    assert!(Receiver::open(&folder.0).is_none());
}

#[test]
fn a_reader_misses_messages_whose_bytes_or_slots_were_reused() {
    for (length, held) in [(1_000, 4), (1, 15)] {
        let folder = Folder::new("laps");
        let ((mut transmitter, receiver), mut message) = (folder.ring(0), Vec::new());
        (1..=100).for_each(|key| transmitter.transmit(key, &[&vec![key as u8; length]]));
        assert!((1..=100 - held).all(|key| result(&receiver, key) == Received::Missed));
        for key in 101 - held..=100 {
            assert_eq!(receiver.receive(key, &mut message), Received::Message(key));
            assert_eq!(message, vec![key as u8; length]);
        }
    }
}

#[test]
fn a_reader_that_races_the_writer_never_gets_a_torn_message() {
    let folder = Folder::new("race");
    let ((mut transmitter, receiver), mut message) = (folder.ring(0), Vec::new());
    let contents = |key: u64| vec![key as u8; (key * 37 % 2_000) as usize];
    let writer = std::thread::spawn(move || (1..500_000).for_each(|key| transmitter.transmit(key, &[&contents(key)])));
    for lag in (0..5).cycle().take_while(|_| !writer.is_finished()) {
        let wanted = receiver.last_key().saturating_sub(lag);
        if let Received::Message(key) = receiver.receive(wanted, &mut message) {
            assert_eq!((key, &message), (wanted, &contents(wanted)));
        }
    }
}

#[test]
fn a_wait_ends_with_a_message_an_interrupt_or_the_writer() {
    let (folder, start) = (Folder::new("wait"), Instant::now());
    let (mut transmitter, receiver) = folder.ring(0);
    let wait_during = |key: u64, action: Box<dyn FnOnce() + '_>| {
        std::thread::scope(|scope| {
            scope.spawn(|| receiver.wait(key, TIMEOUT));
            std::thread::sleep(Duration::from_micros(key * key));
            action();
        });
        assert!(start.elapsed() < TIMEOUT);
    };
    for key in 1..50 {
        wait_during(key, Box::new(|| receiver.interrupt()));
        let transmit = || {
            transmitter.transmit(key, &[]);
            transmitter.wake();
        };
        wait_during(key, Box::new(transmit));
    }
    wait_during(100, Box::new(|| drop(transmitter)));
}

#[test]
fn a_ring_belongs_to_its_directory_and_yields_to_a_newer_one() {
    let (folder, moved) = (Folder::new("original"), Folder::new("moved"));
    let (_old, receiver) = folder.ring(5);
    assert_eq!(fs::read_dir(&folder.0).unwrap().count(), 0);
    fs::rename(&folder.0, &moved.0).unwrap();
    fs::create_dir(&folder.0).unwrap();
    assert!(Receiver::open(&folder.0).is_none());
    receiver.wait(6, Duration::ZERO);
    assert_eq!(result(&receiver, 6), Received::NotYet);
    let (_new, successor) = moved.ring(9);
    receiver.wait(6, Duration::ZERO);
    assert_eq!((result(&receiver, 6), successor.last_key()), (Received::Closed, 9));
}

#[test]
fn a_ring_is_marked_for_removal_and_no_more_readable_than_the_files() {
    let (folder, pid) = (Folder::new("modes"), std::process::id().to_string());
    let meta = folder.0.join("meta.lmdb");
    fs::write(&meta, []).unwrap();
    let cases = [(0o755, 0o600, "1400"), (0o700, 0o644, "1400"), (0o750, 0o644, "1440"), (0o755, 0o644, "1444")];
    for (folder_mode, file_mode, expected) in cases {
        fs::set_permissions(&folder.0, Permissions::from_mode(folder_mode)).unwrap();
        fs::set_permissions(&meta, Permissions::from_mode(file_mode)).unwrap();
        let _ring = Transmitter::create(&folder.0, 1 << 20, 0).unwrap(); // larger than those of the other tests
        let table = fs::read_to_string("/proc/sysvipc/shm").unwrap();
        let rows = table.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
        let own = rows.filter(|row| row[4] == pid && row[3].parse::<u64>().unwrap() > 1 << 20);
        assert_eq!(own.map(|row| row[2]).collect::<Vec<_>>(), [expected]);
    }
}

#[test]
fn a_notifier_reports_new_messages_and_the_end_of_the_writer_until_it_is_dropped() {
    let folder = Folder::new("notifier");
    let start = |receiver| {
        let (sender, calls) = mpsc::channel();
        (Notifier::start(receiver, move || sender.send(()).unwrap()).unwrap(), calls)
    };
    let (mut transmitter, receiver) = folder.ring(0);
    let ((_kept, calls), (dropped, dropped_calls)) = (start(receiver), start(Receiver::open(&folder.0).unwrap()));
    drop(dropped);
    assert_eq!(dropped_calls.recv_timeout(TIMEOUT), Err(RecvTimeoutError::Disconnected));
    transmitter.transmit(1, &[b"message"]);
    transmitter.wake();
    assert_eq!(calls.recv_timeout(TIMEOUT), Ok(()));
    drop(transmitter);
    assert_eq!([(); 2].map(|()| calls.recv_timeout(TIMEOUT)), [Ok(()), Err(RecvTimeoutError::Disconnected)]);
}
