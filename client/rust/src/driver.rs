//! A media driver in this process, started as `seriatim driver` starts one.

mod folder;
#[path = "../../../native/src/aeron/driver.rs"]
mod wakeups;

use aeron_io::signals::without_signals;
use aeron_io::sys::{aeron_driver_context_close, aeron_driver_context_t, aeron_driver_t, seriatim_driver_close};
use client::error::Error;
use client_io::last_error;
use folder::Folder;
use std::ffi::{c_char, c_int};
use std::path::Path;
use std::ptr::null_mut;

/// `AERON_THREADING_MODE_SHARED`: one thread runs the conductor, the sender and the receiver.
const SHARED: c_int = 2;

unsafe extern "C" {
    fn aeron_driver_context_init(context: *mut *mut aeron_driver_context_t) -> c_int;
    fn aeron_driver_context_set_dir(context: *mut aeron_driver_context_t, dir: *const c_char) -> c_int;
    fn aeron_driver_context_set_dir_delete_on_start(context: *mut aeron_driver_context_t, is_on: bool) -> c_int;
    fn aeron_driver_context_set_dir_delete_on_shutdown(context: *mut aeron_driver_context_t, is_on: bool) -> c_int;
    fn aeron_driver_context_set_dir_warn_if_exists(context: *mut aeron_driver_context_t, is_on: bool) -> c_int;
    fn aeron_driver_context_set_threading_mode(context: *mut aeron_driver_context_t, mode: c_int) -> c_int;
    fn aeron_driver_context_set_shared_idle_strategy(
        context: *mut aeron_driver_context_t,
        name: *const c_char,
    ) -> c_int;
    fn seriatim_driver_context_configure(context: *mut aeron_driver_context_t) -> c_int;
    fn aeron_driver_init(driver: *mut *mut aeron_driver_t, context: *mut aeron_driver_context_t) -> c_int;
    fn seriatim_driver_add_resource_thread(driver: *mut aeron_driver_t) -> c_int;
    fn seriatim_driver_survive_clock_steps(driver: *mut aeron_driver_t) -> c_int;
    fn seriatim_driver_install_parking(driver: *mut aeron_driver_t, parks: bool) -> c_int;
    fn aeron_driver_start(driver: *mut aeron_driver_t, is_invoked: bool) -> c_int;
    fn aeron_errcode() -> c_int;
}

/// A media driver on threads of this process, for a host that runs neither a node nor `seriatim driver`. Pass
/// [`MediaDriver::dir`] as `aeron_dir`. Dropping it stops the driver and removes its directory, so close its clients
/// first.
pub struct MediaDriver {
    raw: *mut aeron_driver_t,
    context: *mut aeron_driver_context_t,
    folder: Folder,
}

// SAFETY: the pointers are used only by `drop`, which Aeron allows on any thread.
unsafe impl Send for MediaDriver {}
// SAFETY: a shared reference gives access only to the directory's name.
unsafe impl Sync for MediaDriver {}

impl MediaDriver {
    /// Starts a driver in `dir`, which is resolved like `aeron_dir`, or else in a private directory in shared memory.
    /// It replaces the files of a dead driver. A directory with a live driver or with other files is an
    /// [`Error::InvalidArgument`].
    pub fn launch(dir: Option<&Path>) -> Result<Self, Error> {
        let folder = dir.map_or_else(Folder::private, Folder::named)?;
        without_signals(|| Self::start(folder))
    }

    fn start(folder: Folder) -> Result<Self, Error> {
        let mut driver = Self { raw: null_mut(), context: null_mut(), folder };
        // SAFETY: each call runs only if the ones before it have succeeded, and the context copies the strings.
        let is_ready = unsafe {
            aeron_driver_context_init(&raw mut driver.context) >= 0
                && aeron_driver_context_set_dir(driver.context, driver.folder.c_path().as_ptr()) >= 0
                && aeron_driver_context_set_dir_delete_on_start(driver.context, true) >= 0
                && aeron_driver_context_set_dir_delete_on_shutdown(driver.context, true) >= 0
                && aeron_driver_context_set_dir_warn_if_exists(driver.context, false) >= 0
                && aeron_driver_context_set_threading_mode(driver.context, SHARED) >= 0
                && aeron_driver_context_set_shared_idle_strategy(driver.context, c"backoff".as_ptr()) >= 0
                && seriatim_driver_context_configure(driver.context) >= 0
                && aeron_driver_init(&raw mut driver.raw, driver.context) >= 0
                && seriatim_driver_add_resource_thread(driver.raw) >= 0
                && seriatim_driver_survive_clock_steps(driver.raw) >= 0
                && seriatim_driver_install_parking(driver.raw, true) >= 0
        };
        if !is_ready {
            return Err(driver.failure());
        }
        driver.folder.lock()?;
        // SAFETY: the driver is initialised, and has not started.
        if unsafe { aeron_driver_start(driver.raw, false) } < 0 {
            return Err(driver.failure());
        }
        Ok(driver)
    }

    /// Returns the directory that clients connect to.
    pub fn dir(&self) -> &Path {
        self.folder.path()
    }

    fn failure(&self) -> Error {
        let (dir, cause) = (self.dir().display(), last_error());
        // SAFETY: it reads a thread-local number.
        if unsafe { aeron_errcode() }.abs() != libc::ENOSPC {
            return Error::System(format!("cannot start a media driver in {dir}: {cause}"));
        }
        _ = std::fs::remove_dir_all(self.dir()); // Aeron has emptied it, so it holds only our incomplete files
        Error::System(format!(
            "there is no space for a media driver in {dir}; free some (in a container, raise --shm-size), or choose \
             another directory"
        ))
    }
}

impl Drop for MediaDriver {
    fn drop(&mut self) {
        if self.folder.is_inherited() {
            return; // the threads and the files are the parent's
        }
        // SAFETY: each pointer is null or open, and the driver is closed before its context.
        unsafe {
            if !self.raw.is_null() {
                seriatim_driver_close(self.raw);
            }
            if !self.context.is_null() {
                aeron_driver_context_close(self.context);
            }
        }
    }
}
