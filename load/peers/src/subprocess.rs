//! Runs a measurement in a child process of this program, so that its CPU time is counted separately.

use crate::Failure;
use crate::meter::Measured;
use std::process::Stdio;
use std::time::Duration;
use tokio::process::{Child, Command};

/// A child that runs this much longer than its measurement has lost its servers.
const GRACE_PERIOD: Duration = Duration::from_mins(2);

/// A running measurement; killed when dropped.
pub struct Measurement {
    child: Child,
    line: String,
    timeout: Duration,
}

impl Measurement {
    /// Starts the hidden command `verb` with these flags. The child's error messages go to this program's stderr.
    pub fn start(verb: &str, in_flight: usize, seconds: u64, flags: &[(&str, String)]) -> Result<Self, Failure> {
        let mut arguments = vec![verb.to_owned(), format!("--in-flight={in_flight}"), format!("--seconds={seconds}")];
        arguments.extend(flags.iter().map(|(flag, value)| format!("--{flag}={value}")));
        let mut command = Command::new(std::env::current_exe()?);
        let child = command.args(&arguments).stdin(Stdio::null()).stdout(Stdio::piped()).kill_on_drop(true).spawn()?;
        Ok(Self { child, line: arguments.join(" "), timeout: GRACE_PERIOD + Duration::from_secs(seconds) })
    }

    /// Waits for the result.
    pub async fn finish(self) -> Result<Measured, Failure> {
        let output = tokio::time::timeout(self.timeout, self.child.wait_with_output()).await;
        let output = output.map_err(|_| format!("`race {}` does not end", self.line))??;
        if !output.status.success() {
            return Err(format!("`race {}` failed", self.line).into());
        }
        Ok(serde_json::from_slice(&output.stdout)?)
    }
}
