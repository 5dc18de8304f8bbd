//! HTTP responses, for both ports. Writing to a `Vec` cannot fail.

use marketdata::calendar::from_epoch_day;
use sequencer_io::clock::wall_ns;
use std::io::Write;
use tungstenite::http::StatusCode;

/// The name and the value of a header.
pub type Header<'a> = (&'a [u8], &'a [u8]);

pub const JSON: Header = (b"content-type", b"application/json");

pub struct Response<'a> {
    pub status: u16,
    pub headers: &'a [Header<'a>],
    pub body: &'a [u8],
    /// True for the response to `HEAD`.
    pub omits_body: bool,
    /// True if the connection is closed after it.
    pub is_last: bool,
}

impl Response<'_> {
    /// Appends the response to `output`. It adds `Date`, `Content-Length` and `Connection`.
    pub fn write(&self, date: &str, output: &mut Vec<u8>) {
        let Self { status, headers, body, .. } = *self;
        let reason = StatusCode::from_u16(status).ok().and_then(|code| code.canonical_reason()).unwrap_or_default();
        write!(output, "HTTP/1.1 {status} {reason}\r\ndate: {date}\r\n").ok();
        for (name, value) in headers.iter().filter(|(name, _)| *name != b"content-length") {
            [*name, b": ", *value, b"\r\n"].iter().for_each(|part| output.extend_from_slice(part));
        }
        if !matches!(status, 101 | 204 | 304) {
            write!(output, "content-length: {}\r\n", body.len()).ok();
        }
        output.extend_from_slice(if self.is_last { b"connection: close\r\n\r\n" } else { b"\r\n" });
        if !self.omits_body {
            output.extend_from_slice(body);
        }
    }
}

/// Returns the current value of the header `Date`.
pub fn date() -> String {
    format_date(wall_ns() / 1_000_000_000)
}

/// Formats a Unix time as in RFC 9110, 5.6.7.
fn format_date(unix_s: i64) -> String {
    const WEEKDAYS: [&str; 7] = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"];
    const MONTHS: [&str; 12] = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
    let (epoch_day, second) = (unix_s.div_euclid(86_400), unix_s.rem_euclid(86_400));
    let (year, month, day) = from_epoch_day(epoch_day);
    let (weekday, month) = (WEEKDAYS[epoch_day.rem_euclid(7) as usize], MONTHS[month as usize - 1]);
    format!("{weekday}, {day:02} {month} {year} {:02}:{:02}:{:02} GMT", second / 3_600, second / 60 % 60, second % 60)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_date_has_the_form_of_the_standard() {
        assert_eq!(super::format_date(784_111_777), "Sun, 06 Nov 1994 08:49:37 GMT");
    }
}
