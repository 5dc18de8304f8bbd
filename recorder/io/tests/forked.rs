//! Jobs in forked children. The permission to fork belongs to the process, so this file has one test.

use recorder_io::forked::{self, Job};
use sequencer_io::error::Code;
use std::cell::Cell;
use std::fs::File;
use std::os::fd::AsRawFd;

fn pid() -> Vec<u8> {
    std::process::id().to_ne_bytes().to_vec()
}

fn runs_in_a_child(forks: bool) -> bool {
    Job::start(forks, || vec![pid()]).finish().unwrap() != [pid()]
}

fn a_child_returns_the_state_at_the_fork_and_keeps_no_file_open() {
    let (state, file) = (Cell::new(1), File::open("/dev/null").unwrap());
    // SAFETY: the call takes no pointer.
    let is_open = || unsafe { libc::fcntl(file.as_raw_fd(), libc::F_GETFD) } >= 0;
    let job = Job::start(true, || vec![vec![state.get(); 3 << 20], Vec::new(), vec![is_open().into()]]);
    state.set(2);
    assert!(job.finish().unwrap() == [vec![1; 3 << 20], Vec::new(), vec![0]]);
}

fn a_child_that_is_dropped_is_killed_and_reaped() {
    drop(Job::start(true, || vec![vec![0; 3 << 20]])); // it would wait for ever on its full pipe
    // SAFETY: a null status is allowed.
    assert_eq!(unsafe { libc::waitpid(-1, std::ptr::null_mut(), libc::WNOHANG) }, -1);
}

fn a_read_whose_child_dies_is_repeated_in_the_parent() {
    let parent = pid();
    let work = || {
        if pid() != parent {
            // SAFETY: the call takes no pointer.
            unsafe { libc::_exit(1) };
        }
        vec![pid()]
    };
    assert_eq!(forked::read(|| Ok(((), Job::start(true, work)))).unwrap().1, [pid()]);
}

fn a_child_that_hangs_fails_its_job() {
    let job = Job::start(true, || {
        loop {
            std::thread::park();
        }
    });
    assert_eq!(job.finish().unwrap_err().code, Code::BadSnapshot);
}

#[test]
fn jobs_fork_once_that_is_allowed_and_until_a_child_fails() {
    assert!(!runs_in_a_child(true));
    for fail in [a_read_whose_child_dies_is_repeated_in_the_parent, a_child_that_hangs_fails_its_job] {
        forked::allow();
        assert!(runs_in_a_child(true) && !runs_in_a_child(false));
        a_child_returns_the_state_at_the_fork_and_keeps_no_file_open();
        a_child_that_is_dropped_is_killed_and_reaped();
        assert_eq!(forked::take_failure(), None);
        fail();
        assert!(forked::take_failure().is_some() && forked::take_failure().is_none());
        assert!(!runs_in_a_child(true));
    }
}
