//! Buffers that a C caller frees.

/// The target of a `seriatim_bytes_t *`.
pub struct Bytes(Vec<u8>);

impl Bytes {
    pub fn handed_out(bytes: Vec<u8>) -> *mut Self {
        Box::into_raw(Box::new(Self(bytes)))
    }
}

/// # Safety
/// `bytes` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_bytes_data(bytes: *const Bytes) -> *const u8 {
    unsafe { (*bytes).0.as_ptr() }
}

/// # Safety
/// `bytes` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_bytes_length(bytes: *const Bytes) -> usize {
    unsafe { (*bytes).0.len() }
}

/// # Safety
/// `bytes` came from this library and is not used afterwards.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_bytes_free(bytes: *mut Bytes) {
    if !bytes.is_null() {
        drop(unsafe { Box::from_raw(bytes) });
    }
}
