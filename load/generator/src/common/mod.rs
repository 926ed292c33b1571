//! Code that `icefarm-load` shares with `race`. That program is in a workspace of its own (`load/peers`), and includes this folder.
//!
//! | module | what it holds |
//! |---|---|
//! | `stdout`, `signals` | output that survives a closed pipe; Ctrl-C and SIGTERM |
//! | `fresh_land` | a generator of unclaimed fields |
//! | `log_floor` | the storage baseline: appends and syncs of the nodes' log alone |
//! | `stats` | distributions, medians and ratios |
//! | `html` | a report as a web page |
//! | `hardware` | the machine that a measurement ran on |

#[macro_use]
pub mod stdout;
pub mod fresh_land;
pub mod hardware;
pub mod html;
pub mod log_floor;
pub mod signals;
pub mod stats;

/// The program's name in messages. A library has none of its own.
const PROGRAM: &str = if let Some(name) = option_env!("CARGO_BIN_NAME") { name } else { "icefarm-load" };

/// Any error. Its type decides the exit status.
pub type Failure = Box<dyn std::error::Error>;

/// Prints `failure`, and returns the exit status: a shell's status for a signal, or else `status`.
pub fn exit_with(failure: &Failure, status: u8) -> std::process::ExitCode {
    eprintln!("{PROGRAM}: {failure}");
    failure.downcast_ref::<signals::Interrupted>().map_or(status, |signal| 128 + *signal as u8).into()
}

/// Formats a number with a comma at each thousand.
pub fn grouped(number: u64) -> String {
    match number {
        ..1_000 => number.to_string(),
        _ => format!("{},{:03}", grouped(number / 1_000), number % 1_000),
    }
}

/// Formats a rate like [`grouped`], rounded to a whole number.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the cast saturates")]
pub fn grouped_rate(rate: f64) -> String {
    grouped(rate.round() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_grouped() {
        assert_eq!(
            [0, 12, 999, 1_000, 123_456, 1_234_567].map(grouped),
            ["0", "12", "999", "1,000", "123,456", "1,234,567"]
        );
        assert_eq!([999.4, 1_000.0, 1_234_567.0].map(grouped_rate), ["999", "1,000", "1,234,567"]);
    }
}
