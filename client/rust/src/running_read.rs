//! A read of a link that ends when it is dropped.

use client::error::Error;
use client::reader::{Output, Read, ReadError, ReadId};
use client::wait::{Goal, Wait};
use client_io::shared::SharedLink;

pub(crate) struct RunningRead {
    pub link: SharedLink,
    pub id: ReadId,
}

impl RunningRead {
    pub fn start(link: &SharedLink, read: Read) -> Result<Self, Error> {
        let id = link.lock()?.start_read(read, link.now_ns())?;
        Ok(Self { link: link.clone(), id })
    }

    /// Waits up to `timeout_ns` for the next output. `goal` is [`Goal::Read`] or [`Goal::Reply`].
    pub fn next(&self, goal: fn(ReadId) -> Goal, timeout_ns: i64) -> Result<Option<Output>, ReadError> {
        let mut wait = Wait::new(goal(self.id), timeout_ns, self.link.now_ns());
        while !self.link.wait(&mut wait, i64::MAX)? {}
        self.link.lock()?.take_read(self.id)
    }

    /// Waits for the next output, or for the read's own timeout.
    pub fn output(&self) -> Result<Output, ReadError> {
        loop {
            if let Some(output) = self.next(Goal::Read, i64::MAX)? {
                return Ok(output);
            }
        }
    }
}

impl Drop for RunningRead {
    fn drop(&mut self) {
        _ = self.link.lock().map(|mut link| link.end_read(self.id));
    }
}
