//! Prints to stdout, and ignores a reader that has closed the pipe (`| head`).

use std::fmt;
use std::io::{self, ErrorKind, Write};

/// Prints a line to stdout, like `println!`, which would panic without a reader.
#[macro_export]
macro_rules! say {
    ($($words:tt)*) => { $crate::common::stdout::line(format_args!($($words)*)) };
}

/// Prints one line.
pub fn line(text: fmt::Arguments<'_>) {
    if let Err(error) = writeln!(io::stdout().lock(), "{text}")
        && error.kind() != ErrorKind::BrokenPipe
    {
        eprintln!("{}: cannot write to stdout: {error}", super::PROGRAM);
    }
}
