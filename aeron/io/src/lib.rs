//! Aeron's C API for Rust, and idle strategies that other processes can interrupt. The directory `c` holds the
//! additions that are compiled into Aeron's driver.

#[cfg(not(target_os = "linux"))]
compile_error!("Seriatim runs only on Linux. Build it there, or in a Linux container or virtual machine.");

pub mod assembler;
pub mod conductor;
pub mod counters;
pub mod driver_lock;
pub mod flow;
pub mod frame;
pub mod idle;
pub mod images;
pub mod invoker;
pub mod parking;
pub mod publication_waker;
pub mod resolver;
pub mod route;
pub mod sender_parking;
pub mod signals;
pub mod sys;
pub mod wakeup_fd;
pub mod wakeup_fifo;
