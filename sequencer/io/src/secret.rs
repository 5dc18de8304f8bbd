//! Random secrets for the pure cores, which draw no randomness themselves. The secrets must be unpredictable, and never
//! affect results.

/// Returns a new secret from the kernel, because a forked child would repeat the numbers of a seeded generator.
pub fn secret() -> u64 {
    let mut number = 0_u64;
    // SAFETY: `number` has eight writable bytes.
    while unsafe { libc::getrandom((&raw mut number).cast(), 8, 0) } != 8 {
        assert_eq!(std::io::Error::last_os_error().kind(), std::io::ErrorKind::Interrupted, "getrandom has failed");
    }
    number
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_secret_is_different() {
        let secrets: std::collections::BTreeSet<u64> = (0..100).map(|_| secret()).collect();
        assert_eq!(secrets.len(), 100);
    }

    #[test]
    fn a_forked_child_does_not_repeat_its_parents_secret() {
        use std::io::{Read, Write};

        secret(); // would seed a generator
        let (mut reader, mut writer) = std::io::pipe().unwrap();
        // SAFETY: the child neither allocates nor locks, and ends with `_exit`.
        let child = unsafe { libc::fork() };
        if child == 0 {
            let has_failed = writer.write_all(&secret().to_le_bytes()).is_err();
            // SAFETY: ends only the child, without running its parent's exit handlers.
            unsafe { libc::_exit(has_failed.into()) };
        }
        // SAFETY: a null status is allowed.
        assert_eq!(unsafe { libc::waitpid(child, std::ptr::null_mut(), 0) }, child);
        drop(writer);
        let mut childs = [0; 8];
        reader.read_exact(&mut childs).unwrap();
        assert_ne!(u64::from_le_bytes(childs), secret());
    }
}
