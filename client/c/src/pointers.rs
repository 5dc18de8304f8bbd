//! Converts C pointers. A non-null pointer must stay valid while the result is used. Null is an error, except for an
//! optional argument or an empty read-only array.

use seriatim_client::Error;
use std::ffi::{CStr, c_char};
use std::fmt::Display;
use std::io::Write;
use std::slice;
use std::sync::{Mutex, MutexGuard, TryLockError};

fn check<T>(pointer: *const T, count: usize, name: &str) -> Result<(), Error> {
    let fault = match pointer {
        _ if pointer.is_null() => "is NULL",
        _ if !pointer.is_aligned() => "is misaligned",
        _ if count > isize::MAX as usize / size_of::<T>() => "has an impossible length",
        _ => return Ok(()),
    };
    Err(Error::InvalidArgument(format!("the argument `{name}` {fault}")))
}

/// Borrows one value. `name` is the argument's name, for the error.
pub unsafe fn one<'a, T>(pointer: *const T, name: &str) -> Result<&'a T, Error> {
    // SAFETY: the caller passes null or a valid pointer, and `check` rejects null.
    check(pointer, 1, name).map(|()| unsafe { &*pointer })
}

/// Borrows one value mutably.
pub unsafe fn one_mut<'a, T>(pointer: *mut T, name: &str) -> Result<&'a mut T, Error> {
    // SAFETY: the caller passes null or a valid pointer, and `check` rejects null.
    check(pointer, 1, name).map(|()| unsafe { &mut *pointer })
}

/// Borrows an array, which may be null if `count` is 0.
pub unsafe fn many<'a, T>(pointer: *const T, count: usize, name: &str) -> Result<&'a [T], Error> {
    if count == 0 {
        return Ok(&[]); // an empty C++ vector has no address
    }
    // SAFETY: the caller passes null or a pointer to `count` elements, and `check` rejects null.
    check(pointer, count, name).map(|()| unsafe { slice::from_raw_parts(pointer, count) })
}

/// Borrows an array mutably.
pub unsafe fn many_mut<'a, T>(pointer: *mut T, count: usize, name: &str) -> Result<&'a mut [T], Error> {
    // SAFETY: the caller passes null or a pointer to `count` elements, and `check` rejects null.
    check(pointer, count, name).map(|()| unsafe { slice::from_raw_parts_mut(pointer, count) })
}

/// Borrows a handle that one thread at a time may use. `name` is its kind, for the error.
pub fn exclusive<'a, T>(handle: &'a Mutex<T>, name: &str) -> Result<MutexGuard<'a, T>, Error> {
    handle.try_lock().map_err(|error| match error {
        TryLockError::WouldBlock => {
            Error::InvalidArgument(format!("another call is using this {name}; use one thread at a time"))
        }
        TryLockError::Poisoned(_) => {
            Error::System(format!("this {name} has failed with a panic; report it, and create another"))
        }
    })
}

/// Copies an optional string.
pub unsafe fn text(pointer: *const c_char, name: &str) -> Result<Option<String>, Error> {
    // SAFETY: a string that is not null ends with NUL.
    let text = (!pointer.is_null()).then(|| unsafe { CStr::from_ptr(pointer) }.to_str().map(String::from));
    text.transpose().map_err(|_| Error::InvalidArgument(format!("{name} is not UTF-8")))
}

/// Copies an optional list of strings that ends with null.
pub unsafe fn texts(list: *const *const c_char, name: &str) -> Result<Option<Vec<String>>, Error> {
    // SAFETY: the elements are valid up to the first null, at which reading stops.
    let element = |index| unsafe { one(list.add(index), name).and_then(|element| text(*element, name)) }.transpose();
    (!list.is_null()).then(|| (0..).map_while(element).collect()).transpose()
}

/// Formats a value as a string that ends with NUL, and so has at most `N - 1` bytes.
pub fn c_text<const N: usize>(value: impl Display) -> [c_char; N] {
    let mut text = [0_u8; N];
    _ = write!(&mut text[..N - 1], "{value}");
    text.map(|byte| byte as c_char)
}
