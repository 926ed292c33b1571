//! Runs steps of `cargo xtask test` at idle priority, so that they get only the processor time that the foreground leaves.

use crate::Failure;
use std::{
    io::{self, Read},
    path::Path,
    process::{Command, ExitStatus},
    thread,
    time::{Duration, Instant},
};

/// A step that has run in the background.
struct Finished {
    name: &'static str,
    time: Duration,
    /// Its stdout and stderr together.
    output: String,
    result: Result<(), Failure>,
}

/// Runs `foreground`, and beside it `xtask test NAME FLAGS` for each of `names` in turn. All steps run even if some fail. Their output is printed
/// at the end, where it does not interleave with the foreground's. Returns how long each step took.
pub fn run(
    xtask: &Path,
    names: &[&'static str],
    flags: &[&str],
    foreground: impl FnOnce() -> Result<(), Failure>,
) -> Result<Vec<(&'static str, Duration)>, Failure> {
    if !names.is_empty() {
        println!("\n(in the background, printed at the end: {})", names.join(", "));
    }
    let (result, steps) = thread::scope(|scope| {
        let steps = scope.spawn(|| names.iter().map(|name| step(xtask, name, flags)).collect::<Vec<_>>());
        (foreground(), steps.join().expect("it does not panic"))
    });
    print!("{}", report(&steps, result.is_err()));

    // Every failure has been printed; the last line names the first.
    result?;
    let timed = |Finished { name, time, result, .. }| match result {
        Ok(()) => Ok((name, time)),
        Err(cause) => Err(Failure::Step { name, cause: Box::new(cause) }),
    };
    steps.into_iter().map(timed).collect()
}

/// The steps' output. After any failure, a step that passed gets one line, so that the end of the log shows the failure.
fn report(steps: &[Finished], foreground_failed: bool) -> String {
    let is_brief = foreground_failed || steps.iter().any(|step| step.result.is_err());
    let text = |step: &Finished| match step.result {
        Ok(()) if is_brief => format!("== {}: passed\n", step.name),
        _ => step.output.clone(),
    };
    steps.iter().map(text).collect()
}

fn step(xtask: &Path, name: &'static str, flags: &[&str]) -> Finished {
    let begun = Instant::now();
    let (output, result) = match run_idle(xtask, name, flags) {
        Ok((status, output)) if status.success() => (output, Ok(())),
        Ok((status, output)) => (output, Err(Failure::Ended { command: format!("cargo xtask test {name}"), status })),
        Err(source) => (String::new(), Err(Failure::Start { program: "chrt".to_owned(), source })),
    };
    Finished { name, time: begun.elapsed(), output, result }
}

/// Runs one step under `SCHED_IDLE`, and returns its stdout and stderr together.
fn run_idle(xtask: &Path, name: &str, flags: &[&str]) -> io::Result<(ExitStatus, String)> {
    let (mut output, writer) = io::pipe()?;
    let mut command = Command::new("chrt");
    command.args(["--idle", "0"]).arg(xtask).args(["test", name]).args(flags);
    let mut child = command.stdout(writer.try_clone()?).stderr(writer).spawn()?;
    // The command holds the pipe open until it is dropped.
    drop(command);
    let mut text = Vec::new();
    output.read_to_end(&mut text)?;
    Ok((child.wait()?, String::from_utf8_lossy(&text).into_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workspace::succeed;
    use std::fs;

    #[test]
    fn all_steps_run_whatever_fails_and_the_first_failure_is_returned() {
        let folder = std::env::temp_dir().join(format!("icefarm-background-{}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        // A stand-in for xtask that records its steps and fails at `clippy`.
        let (source, xtask, steps) = (folder.join("source"), folder.join("xtask"), folder.join("steps"));
        fs::write(&source, format!("#!/bin/sh\necho \"$2\" >> {}\n[ \"$2\" != clippy ]\n", steps.display())).unwrap();
        // Another process writes the executable: a concurrent test's child could inherit our descriptor and cause ETXTBSY.
        succeed(Command::new("install").arg(&source).arg(&xtask)).unwrap();

        assert_eq!(run(&xtask, &["sim"], &[], || Ok(())).unwrap()[0].0, "sim");
        let failure = run(&xtask, &["clippy", "doc"], &[], || Ok(())).unwrap_err();
        assert!(failure.to_string().ends_with("cargo xtask test clippy"), "{failure}");
        let failure = run(&xtask, &["clippy", "doc"], &[], || Err(Failure::Untidy(1))).unwrap_err();
        assert!(matches!(failure, Failure::Untidy(1)), "{failure}");
        assert_eq!(fs::read_to_string(steps).unwrap(), "sim\nclippy\ndoc\nclippy\ndoc\n");
        fs::remove_dir_all(&folder).unwrap();
    }

    #[test]
    fn after_a_failure_only_the_failed_steps_output_is_printed() {
        let step =
            |name, result| Finished { name, time: Duration::ZERO, output: format!("output of {name}\n"), result };
        assert_eq!(report(&[step("doc", Ok(())), step("sim", Ok(()))], false), "output of doc\noutput of sim\n");
        assert_eq!(report(&[step("doc", Ok(())), step("sim", Ok(()))], true), "== doc: passed\n== sim: passed\n");

        let one_failed = [step("doc", Err(Failure::Untidy(1))), step("sim", Ok(()))];
        assert_eq!(report(&one_failed, false), "output of doc\n== sim: passed\n");
    }
}
