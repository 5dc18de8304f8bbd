//! The permissions of a ring, which follow those of its directory's metadata file.

use std::ffi::{CStr, CString, OsStr};
use std::fs::{self, Metadata};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// The metadata files of a journal and of a recorder's log. Every other file gets their mode.
const META_NAMES: [&str; 2] = ["meta.lmdb", "log.json"];

/// The users who may read a ring besides its writer.
#[derive(Clone, Copy)]
pub enum Readers {
    Nobody,
    Group(u32),
    Everybody,
}

/// The path of the metadata file, followed by those of all directories above it.
pub struct Access(Vec<CString>);

impl Access {
    pub fn of(folder: &Path) -> io::Result<Self> {
        let folder = folder.canonicalize()?;
        let name = META_NAMES.into_iter().find(|name| folder.join(name).exists()).unwrap_or(META_NAMES[0]);
        let paths: Result<_, _> =
            folder.join(name).ancestors().map(|path| CString::new(path.as_os_str().as_bytes())).collect();
        Ok(Self(paths?))
    }

    /// Returns the users who can certainly reach and read the metadata file.
    pub fn readers(&self) -> Readers {
        let mut readers = Readers::Everybody;
        for path in &self.0 {
            let Ok(metadata) = metadata(path) else { return Readers::Nobody };
            let needed = if metadata.is_dir() { 0o1 } else { 0o4 };
            if metadata.mode() & (needed << 3) == 0 || has_acl(path) {
                return Readers::Nobody;
            }
            if metadata.mode() & needed == 0 {
                if matches!(readers, Readers::Group(group) if group != metadata.gid()) {
                    return Readers::Nobody;
                }
                readers = Readers::Group(metadata.gid());
            }
        }
        readers
    }

    /// Returns true if this user could also change the files. Any reader of a directory can announce a ring for it.
    pub fn may_write(&self, user: u32) -> bool {
        user == 0 || self.0.iter().take(2).any(|path| metadata(path).is_ok_and(|metadata| metadata.uid() == user))
    }
}

fn metadata(path: &CStr) -> io::Result<Metadata> {
    fs::metadata(OsStr::from_bytes(path.to_bytes()))
}

/// Returns true if the file has an access control list. Its mode is then only an upper bound.
fn has_acl(path: &CStr) -> bool {
    // SAFETY: both strings end with a NUL, and a size of 0 only queries the length.
    unsafe { libc::getxattr(path.as_ptr(), c"system.posix_acl_access".as_ptr(), std::ptr::null_mut(), 0) > 0 }
}
