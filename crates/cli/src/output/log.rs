//! The format of a long-running process's log. With JSON, all that the process writes to stderr is JSON.

use super::failure::Failure;
use super::json_log::{JsonEvents, JsonLine, timestamp};
use super::streams;
use std::backtrace::{Backtrace, BacktraceStatus};
use std::io::{self, IsTerminal};
use std::panic::PanicHookInfo;
use std::sync::atomic::{AtomicBool, Ordering};
use tracing::{Level, Subscriber};
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::fmt::{self, MakeWriter};
use tracing_subscriber::layer::{Layer, SubscriberExt};
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::SubscriberInitExt;

pub use gateway::server::log_context::name_process;

pub const FORMAT_VARIABLE: &str = "ICEFARM_LOG_FORMAT";

/// It is global, like stderr and the panic hook.
static IS_JSON: AtomicBool = AtomicBool::new(false);

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum LogFormat {
    // Templates leave a variable empty to mean its default.
    #[value(alias = "")]
    Text,
    Json,
}

#[derive(Clone, Copy, Debug, clap::Args)]
pub struct LogArgs {
    /// Write the log as text, or as one JSON object per line
    #[arg(long, value_name = "FORMAT", default_value = "text", env = FORMAT_VARIABLE, ignore_case = true)]
    log_format: LogFormat,
}

impl LogArgs {
    /// Call this, or [`Self::detach`], before anything can fail.
    pub fn choose_format(self) {
        if self.log_format == LogFormat::Json {
            choose_json();
        }
    }

    /// Chooses the format of a long-running process, and [`detach`]es it.
    pub fn detach(self) -> Result<(), Failure> {
        self.choose_format();
        detach()
    }
}

/// From now on, no thread waits for the readers of stdout and stderr.
pub fn detach() -> Result<(), Failure> {
    // Scripts parse stdout, so its gaps are told on stderr.
    let stdout_notice = |lines| {
        streams::write_stderr(&warning(
            "lines of stdout were dropped: it was not read, or could not be written",
            lines,
        ));
        String::new()
    };
    std::panic::set_hook(Box::new(print_panic));
    streams::detach(stdout_notice, gap_notice).map_err(|error| Failure::cannot("start the log's threads", error))
}

/// The line that stands for the dropped lines of a log, whatever the log's level is.
pub fn gap_notice(lines: u64) -> String {
    warning("log lines were dropped: the log was not read, or could not be written", lines)
}

fn warning(message: &str, lines: u64) -> String {
    if is_json() {
        format!("{}\n", JsonLine::message(Level::WARN, message).with("lines", lines))
    } else {
        format!("{}  WARN {message} lines={lines}\n", timestamp())
    }
}

/// The default hook would wait for stderr.
fn print_panic(panic: &PanicHookInfo<'_>) {
    if is_json() {
        return streams::write_panic(&format!("{}\n", JsonLine::panic(panic)));
    }

    let backtrace = Backtrace::capture();
    let trace = match backtrace.status() {
        BacktraceStatus::Captured => format!("stack backtrace:\n{backtrace}"),
        _ => "note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace\n".to_owned(),
    };
    let thread = std::thread::current();
    streams::write_panic(&format!("\nthread '{}' {panic}\n{trace}", thread.name().unwrap_or("<unnamed>")));
}

pub fn choose_json() {
    IS_JSON.store(true, Ordering::Relaxed);
    std::panic::set_hook(Box::new(print_panic));
}

pub fn is_json() -> bool {
    IS_JSON.load(Ordering::Relaxed)
}

/// Starts logging to stderr.
pub fn start() {
    tracing_subscriber::registry()
        .with(LevelFilter::INFO)
        .with(layer(streams::stderr, io::stderr().is_terminal()))
        .init();
}

/// Starts the log of a verb that otherwise prints only sentences of its own.
pub fn start_if_json() {
    if is_json() {
        start();
    }
}

/// Writes events in the chosen format.
pub fn layer<S, W>(writer: W, is_terminal: bool) -> Box<dyn Layer<S> + Send + Sync>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    W: for<'a> MakeWriter<'a> + Send + Sync + 'static,
{
    let layer = fmt::layer().with_writer(writer);
    if is_json() {
        layer.event_format(JsonEvents).boxed()
    } else {
        layer.with_target(false).with_ansi(is_terminal).boxed()
    }
}

/// Writes a sentence to stderr. Only JSON shows the level.
pub fn print(level: Level, text: impl std::fmt::Display) {
    if is_json() {
        JsonLine::message(level, &text.to_string()).print();
    } else {
        streams::write_stderr(&format!("{text}\n"));
    }
}

/// Writes why the process ends to stderr.
pub fn print_failure(failure: &Failure) {
    if is_json() {
        let line = JsonLine::message(Level::ERROR, &failure.message);
        line.with("hint", failure.hint.as_deref()).with("exit_status", failure.status as u8).print();
    } else {
        print(Level::ERROR, failure.render());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::Value;
    use std::process::Command;

    const CHILD: &str = "ICEFARM_TEST_PANICS";

    /// The hook and the subscriber are global, so the test runs itself in a child process.
    #[test]
    fn an_event_and_a_panic_with_line_breaks_are_one_object_each() {
        let text = "a \"Größe\"\n\\ \u{1b}[0m";
        if std::env::var_os(CHILD).is_some() {
            LogArgs { log_format: LogFormat::Json }.detach().unwrap();
            start();
            name_process("n7");
            tracing::info!(level = 5, name = text, is_new = true, "{text}");
            let panicked = std::panic::catch_unwind(|| panic!("{text}"));
            streams::drain_logs();
            return assert!(panicked.is_err());
        }

        let mut child = Command::new(std::env::current_exe().unwrap());
        child.arg("an_event_and_a_panic_with_line_breaks").env(CHILD, "1").env("RUST_BACKTRACE", "0");
        let stderr = String::from_utf8(child.output().unwrap().stderr).unwrap();
        let lines: Vec<Value> = stderr.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        let [event, panic] = &lines[..] else { panic!("{stderr}") };

        assert!(event["level"] == "INFO" && event["feature_level"] == 5 && event["is_new"] == true, "{event}");
        assert!(event["message"] == text && event["name"] == text, "{event}");
        chrono::DateTime::parse_from_rfc3339(event["timestamp"].as_str().unwrap()).unwrap();

        assert!(event["process"] == "n7" && panic["process"] == "n7", "{stderr}");
        assert_eq!(panic["message"], format!("panic: {text}"));
        assert!(panic["level"] == "ERROR" && panic["location"].as_str().unwrap().contains("log.rs"), "{panic}");
    }

    #[test]
    fn a_panic_and_the_exit_do_not_wait_for_a_stderr_that_nobody_reads() {
        if std::env::var_os(CHILD).is_some() {
            detach().unwrap();
            assert!(std::panic::catch_unwind(|| panic!("{}", "more than a pipe holds ".repeat(10_000))).is_err());
            return streams::drain_logs();
        }

        let (_unread, writer) = io::pipe().unwrap();
        let mut child = Command::new(std::env::current_exe().unwrap());
        child.args(["a_panic_and_the_exit_do_not_wait", "--nocapture"]).env(CHILD, "1").stderr(writer);
        let (ended, status) = std::sync::mpsc::channel();
        std::thread::spawn(move || ended.send(child.output().unwrap().status));
        assert!(status.recv_timeout(std::time::Duration::from_mins(1)).unwrap().success());
    }
}
