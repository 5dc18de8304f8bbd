//! Reads key and certificate files as the node does (`seriatim.auth`), so that both find the same content in them.

use aeron_tls::settings::Authorities;
use std::fs::File;
use std::io::Read;
use std::path::Path;

const KEY_BYTES_MAX: usize = 4_096;

/// Returns the key in a file, or the reason why there is none.
pub fn read_key(path: &Path) -> Result<Vec<u8>, String> {
    let (mut content, name) = (Vec::new(), path.display());
    File::open(path)
        .and_then(|file| file.take(KEY_BYTES_MAX as u64 + 1).read_to_end(&mut content))
        .map_err(|error| format!("key_file {name} cannot be read: {error}"))?;
    if content.len() > KEY_BYTES_MAX {
        return Err(format!("key_file {name} is larger than any key ({KEY_BYTES_MAX} bytes); name the key's file"));
    }
    let key = parse_key(&content);
    if key.is_empty() {
        Err(format!("key_file {name} is blank; `seriatim keygen FILE` creates a key"))
    } else {
        Ok(key)
    }
}

/// Returns the certificate authorities in a PEM file, or the reason why there are none.
pub fn read_authorities(path: &Path) -> Result<Authorities, String> {
    let name = path.display();
    let content = std::fs::read(path).map_err(|error| format!("tls_ca_file {name} cannot be read: {error}"))?;
    // PEM is ASCII, so dropping NUL and non-ASCII bytes decodes UTF-16 too.
    let text: String = content.into_iter().filter(|byte| (1..128).contains(byte)).map(char::from).collect();
    let text = text.replace("----------BEGIN", "-----\n-----BEGIN");
    let lines: Vec<_> = text.split(['\r', '\n']).map(str::trim).collect();
    Authorities::new(lines.join("\n").as_bytes())
        .map_err(|reason| format!("tls_ca_file {name} cannot be used: {reason}; name the venue's ca.pem"))
}

/// Extracts the key: text is trimmed of surrounding whitespace, binary data only of one final newline.
fn parse_key(content: &[u8]) -> Vec<u8> {
    let binary = || content.strip_suffix(b"\r\n").or(content.strip_suffix(b"\n")).unwrap_or(content).to_vec();
    as_text(content).map_or_else(binary, |text| text.trim().into())
}

/// Decodes UTF-8 or UTF-16 text. Returns `None` for binary data.
fn as_text(content: &[u8]) -> Option<String> {
    let utf16 = |bytes: &[u8], unit: fn([u8; 2]) -> u16| match bytes.as_chunks() {
        (pairs, []) => char::decode_utf16(pairs.iter().copied().map(unit)).collect::<Result<_, _>>().ok(),
        _ => None,
    };
    let text = match content {
        [1..=u8::MAX, 0, _, 0, ..] => utf16(content, u16::from_le_bytes),
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, rest @ ..] | rest => String::from_utf8(rest.into()).ok(),
    };
    text.filter(|text| text.chars().all(|letter| !letter.is_control() || letter.is_whitespace()))
}

#[cfg(test)]
mod tests {
    use super::{KEY_BYTES_MAX, parse_key, read_key};

    #[test]
    fn a_blank_or_oversized_key_file_is_refused() {
        let path = std::env::temp_dir().join(format!("seriatim-test-{}.key", std::process::id()));
        let lengths = [0, KEY_BYTES_MAX, KEY_BYTES_MAX + 1].map(|length| {
            std::fs::write(&path, "k".repeat(length)).expect("a writable directory");
            read_key(&path).ok().map(|key| key.len())
        });
        std::fs::remove_file(path).expect("the file exists");
        assert_eq!(lengths, [None, Some(KEY_BYTES_MAX), None]);
    }

    #[test]
    fn a_binary_key_keeps_its_whitespace() {
        assert_eq!(parse_key(b" \x80key \n\r\n"), b" \x80key \n");
        assert_eq!(parse_key(b" \x01key \n"), b" \x01key ");
        assert_eq!(parse_key(b"\xfe\xff\0k\0\n"), b"k");
    }
}
