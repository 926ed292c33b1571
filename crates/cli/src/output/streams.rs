//! Where output goes. A command waits for its readers. A long-running process must not, and so [`detach`]es from them.

use super::line_queue::{GapNotice, LineQueue};
use std::io::{self, Write};
use std::sync::OnceLock;
use std::time::Duration;

/// At exit, a reader that takes no line for this long is given up.
const EXIT_PATIENCE: Duration = Duration::from_secs(2);
/// How long a panic waits for its line to be written. An abort may follow, which writes no more.
const PANIC_PATIENCE: Duration = Duration::from_millis(100);

/// Each has a queue of its own, because each can stall alone.
static STDOUT: OnceLock<LineQueue> = OnceLock::new();
static STDERR: OnceLock<LineQueue> = OnceLock::new();
static LOG_FILES: OnceLock<LineQueue> = OnceLock::new();

/// Puts queues in front of stdout and stderr, for the rest of the process's life.
pub fn detach(stdout_notice: GapNotice, stderr_notice: GapNotice) -> io::Result<()> {
    let _ = STDOUT.set(LineQueue::start("stdout", io::stdout(), stdout_notice)?);
    let _ = STDERR.set(LineQueue::start("stderr", io::stderr(), stderr_notice)?);
    Ok(())
}

/// Puts a queue in front of the process's log files.
pub fn detach_files(files: impl Write + Send + 'static, notice: GapNotice) -> io::Result<LineQueue> {
    let queue = LineQueue::start("log-files", files, notice)?;
    Ok(LOG_FILES.get_or_init(|| queue).clone())
}

/// After [`detach`], errors are left to [`drain_stdout`].
pub fn write_stdout(text: &str) -> io::Result<()> {
    if let Some(queue) = STDOUT.get() {
        queue.push(text.as_bytes());
        return Ok(());
    }
    let mut stdout = io::stdout().lock();
    stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush())
}

/// There is no place to report an error.
pub fn write_stderr(text: &str) {
    let _ = stderr().write_all(text.as_bytes());
}

/// Stderr, or its queue.
pub fn stderr() -> Box<dyn Write> {
    match STDERR.get() {
        Some(queue) => Box::new(queue.clone()),
        None => Box::new(io::stderr()),
    }
}

pub fn write_panic(text: &str) {
    write_stderr(text);
    for queue in logs() {
        queue.flush_within(PANIC_PATIENCE);
    }
}

/// Call this before the process exits.
pub fn drain_stdout() -> io::Result<()> {
    STDOUT.get().map_or(Ok(()), |queue| queue.drain(EXIT_PATIENCE))
}

/// Call this last before the process exits.
pub fn drain_logs() {
    for queue in logs() {
        let _ = queue.drain(EXIT_PATIENCE);
    }
}

fn logs() -> impl Iterator<Item = &'static LineQueue> {
    [&LOG_FILES, &STDERR].into_iter().filter_map(OnceLock::get)
}
