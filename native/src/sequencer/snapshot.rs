//! C ABI of snapshots: saving to buffers that the caller frees, and loading.

use super::fault_injection;
use crate::engine::handle::elements;
use crate::error::guard;
use engine::snapshot::SnapshotError;
use sequencer::replica::Replica;
use sequencer::replica::snapshot::ClusterId;
use sequencer_io::secret::secret;
use std::ffi::c_int;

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

/// # Safety
/// `replica` is live; `cluster` points to 16 readable bytes; `bytes` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_replica_save(
    replica: *const Replica,
    cluster: *const ClusterId,
    bytes: *mut *mut Bytes,
) -> c_int {
    let (replica, cluster, room) = unsafe { (&*replica, &*cluster, &mut *bytes) };
    guard(|| {
        *room = Bytes::handed_out(replica.save(cluster));
        Ok(0)
    })
}

/// # Safety
/// `bytes` points to `length` readable bytes, `cluster` to 16; `replica` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_replica_load(
    bytes: *const u8,
    length: usize,
    cluster: *const ClusterId,
    replica: *mut *mut Replica,
) -> c_int {
    let (bytes, cluster, room) = unsafe { (elements(bytes, length), &*cluster, &mut *replica) };
    guard(|| {
        *room = Box::into_raw(Box::new(loaded_replica(bytes, cluster)?));
        Ok(0)
    })
}

/// Loads a replica for use in this process.
pub fn loaded_replica(bytes: &[u8], cluster: &ClusterId) -> Result<Replica, SnapshotError> {
    let mut loaded = Replica::load(bytes, cluster)?;
    loaded.set_hash_secret(secret());
    if fault_injection::is_armed() {
        loaded.probe_with(fault_injection::probe);
    }
    Ok(loaded)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sequencer::replica::seriatim_replica_new;

    #[test]
    fn a_replica_has_a_hash_secret() {
        let loaded = loaded_replica(&Replica::default().save(&[7; 16]), &[7; 16]).unwrap();
        // SAFETY: the box is freed once.
        let new = unsafe { Box::from_raw(seriatim_replica_new()) };
        assert!(new.engine().has_hash_secret() && loaded.engine().has_hash_secret());
    }
}
