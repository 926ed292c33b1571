//! Writes to stdout and stderr. A closed pipe (`| head`) is not an error. Every other write error is, because a script must not mistake
//! partial output for complete output.

use super::failure::Failure;
use super::{log, streams};
use serde::Serialize;
use std::fmt;
use std::io::{self, ErrorKind};
use tracing::Level;

pub fn text(text: &str) -> Result<(), Failure> {
    try_text(text).map(|_| ())
}

/// Like [`text`], and returns `false` if the reader has closed the pipe.
pub fn try_text(text: &str) -> Result<bool, Failure> {
    check_write(streams::write_stdout(text))
}

/// Writes an object on a line of its own.
pub fn json(object: &impl Serialize) -> Result<(), Failure> {
    try_json(object).map(|_| ())
}

/// Like [`json()`], and returns `false` if the reader has closed the pipe.
pub fn try_json(object: &impl Serialize) -> Result<bool, Failure> {
    let mut line = serde_json::to_string(object).expect("our objects have a JSON form");
    line.push('\n');
    try_text(&line)
}

/// Writes a line to stderr. Unlike `eprintln!`, it does not panic if stderr is closed. In a JSON log it is a warning.
pub fn note(text: impl fmt::Display) {
    log::print(Level::WARN, text);
}

/// Writes a line about a long-running process to stdout, or to its JSON log: collectors read both streams as one.
pub fn status(line: impl fmt::Display) -> Result<(), Failure> {
    if !log::is_json() {
        return text(&format!("{line}\n"));
    }
    log::print(Level::INFO, line);
    Ok(())
}

/// Writes what a long-running process has left in its queue.
pub fn drain() -> Result<(), Failure> {
    check_write(streams::drain_stdout()).map(|_| ())
}

fn check_write(result: io::Result<()>) -> Result<bool, Failure> {
    match result {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => {
            Err(Failure::machine(format!("cannot write to stdout: {error}"))
                .hint("what was asked for has been done; only the answer is lost"))
        }
        Err(_) => Ok(false),
        Ok(()) => Ok(true),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::Exit;
    use std::fs::File;
    use std::io::Write;

    #[test]
    fn a_closed_pipe_is_no_failure() {
        let (reader, mut writer) = io::pipe().unwrap();
        drop(reader);
        let result = writer.write_all(b"land");
        assert_eq!(result.as_ref().unwrap_err().kind(), ErrorKind::BrokenPipe);
        assert_eq!(check_write(result), Ok(false));
    }

    #[test]
    fn a_failed_write_is_reported() {
        let mut full = File::options().write(true).open("/dev/full").unwrap();
        let failure = check_write(full.write_all(b"land")).unwrap_err();
        assert_eq!(failure.status, Exit::Machine);
    }
}
