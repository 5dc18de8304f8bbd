//! The directory of an embedded driver.

use crate::config::Config;
use aeron_io::driver_lock;
use aeron_io::sys::aeron_is_driver_active;
use client::error::Error;
use std::ffi::{CString, OsString, c_char};
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};
use std::process;
use std::sync::{Mutex, Once, PoisonError};

const CNC_FILE: &str = "cnc.dat";
const PRIVATE_PREFIX: &str = "aeron-seriatim-";
/// Aeron builds file names below the directory in buffers of 384 bytes.
const PATH_BYTES_MAX: usize = 300;
/// Heartbeat age up to which a driver without a lock file, such as Aeron's own, counts as alive: Aeron's default.
const ACTIVE_WITHIN_MS: i64 = 10_000;

/// The private directories and their processes. No later driver would reuse one, so they are removed at exit.
static PRIVATE: Mutex<Vec<(PathBuf, u32)>> = Mutex::new(Vec::new());

pub(super) struct Folder {
    path: PathBuf,
    process: u32,
    lock: Option<File>,
}

impl Folder {
    /// Creates a directory with a new name.
    pub fn private() -> Result<Self, Error> {
        static REMOVE_AT_EXIT: Once = Once::new();
        // SAFETY: the handler does not unwind.
        REMOVE_AT_EXIT.call_once(|| _ = unsafe { libc::atexit(remove_all_private) });
        let path = create_in("/dev/shm".as_ref()).or_else(|_| create_in(&std::env::temp_dir()));
        let path = path.map_err(|error| Error::System(format!("cannot create a media driver's directory: {error}")))?;
        PRIVATE.lock().unwrap_or_else(PoisonError::into_inner).push((path.clone(), process::id()));
        Ok(Self { path, process: process::id(), lock: None })
    }

    /// Checks that a driver may delete and create this directory.
    pub fn named(dir: &Path) -> Result<Self, Error> {
        let config = Config { aeron_dir: Some(dir.into()), ..Config::default() };
        let path = config.driver_folder().map_err(Error::InvalidArgument)?;
        let folder = Self { path, process: process::id(), lock: None };
        let (name, bytes) = (folder.path.display(), folder.path.as_os_str().as_bytes());
        let is_unused = match fs::read_dir(&folder.path) {
            Ok(mut entries) => entries.next().is_none(),
            Err(error) => error.kind() == ErrorKind::NotFound,
        };
        Err(Error::InvalidArgument(if bytes.len() > PATH_BYTES_MAX || bytes.contains(&0) {
            format!("a media driver's directory must have at most {PATH_BYTES_MAX} bytes and no NUL: {name}")
        } else if !is_unused && !folder.path.join(CNC_FILE).exists() {
            format!("{name} is not a media driver directory, and a driver would delete it; choose a new directory")
        } else if !is_unused && folder.has_live_driver() {
            format!("a media driver is running in {name}: connect to it, or choose another directory")
        } else {
            return Ok(folder);
        }))
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    pub fn c_path(&self) -> CString {
        CString::new(self.path.as_os_str().as_bytes()).expect("the path was checked")
    }

    /// Returns true in a forked child.
    pub fn is_inherited(&self) -> bool {
        self.process != process::id()
    }

    /// Takes the lock, which the kernel drops when the process ends.
    pub fn lock(&mut self) -> Result<(), Error> {
        let failed = |error| Error::System(format!("cannot lock {}: {error}", self.path.display()));
        self.lock = Some(driver_lock::lock(&self.path).map_err(failed)?);
        Ok(())
    }

    fn has_live_driver(&self) -> bool {
        extern "C" fn ignore_log(_: *const c_char) {}
        // SAFETY: the path is NUL-terminated.
        let has_heartbeat = || unsafe { aeron_is_driver_active(self.c_path().as_ptr(), ACTIVE_WITHIN_MS, ignore_log) };
        driver_lock::is_locked(&self.path).unwrap_or_else(has_heartbeat)
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        if !self.is_inherited() {
            remove_private(&mut PRIVATE.lock().unwrap_or_else(PoisonError::into_inner), Some(&self.path));
        }
    }
}

extern "C" fn remove_all_private() {
    // In a forked child, a thread that does not exist may hold the mutex.
    if let Ok(mut private) = PRIVATE.try_lock() {
        remove_private(&mut private, None);
    }
}

fn remove_private(private: &mut Vec<(PathBuf, u32)>, only: Option<&Path>) {
    let is_selected = |(path, owner): &mut (PathBuf, u32)| *owner == process::id() && only.is_none_or(|it| it == path);
    private.extract_if(.., is_selected).for_each(|(path, _)| _ = fs::remove_dir_all(path));
}

fn create_in(parent: &Path) -> io::Result<PathBuf> {
    driver_lock::remove_dead(parent, PRIVATE_PREFIX);
    let mut template = parent.join(format!("{PRIVATE_PREFIX}XXXXXX\0")).into_os_string().into_vec();
    // SAFETY: the template is writable and NUL-terminated.
    if unsafe { libc::mkdtemp(template.as_mut_ptr().cast()) }.is_null() {
        return Err(io::Error::last_os_error());
    }
    template.pop();
    Ok(OsString::from_vec(template).into())
}
