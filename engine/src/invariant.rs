//! Assertions that stay in release builds. A core that has broken an invariant must stop before anyone sees the result.
//!
//! An invariant concerns the core's own bookkeeping. Input from clients, peers or files is validated and rejected
//! instead, and must never reach one.

/// Panics with "invariant violated" and the formatted text, unless the condition holds.
#[macro_export]
macro_rules! invariant {
    ($condition:expr, $($text:tt)+) => {
        if !$condition {
            $crate::invariant::violated(format_args!($($text)+));
        }
    };
}

/// The failure of [`invariant!`], out of line so that a check costs only its comparison.
#[cold]
#[inline(never)]
#[track_caller]
pub fn violated(text: std::fmt::Arguments) -> ! {
    panic!("invariant violated: {text}");
}
