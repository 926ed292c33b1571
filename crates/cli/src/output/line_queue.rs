//! A bounded queue of lines in front of a writer that may block: a pipe that nobody reads, a paused terminal, a file on a stuck disk.
//!
//! `tracing_appender::non_blocking` would drop the newest lines, which say why a process ends, and may block in its own shutdown.

use std::collections::VecDeque;
use std::io::{self, ErrorKind, Write};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// Some thousands of lines.
const MAX_QUEUED_BYTES: usize = 1 << 20;

/// Given a number of dropped lines, returns the text to write in their place.
pub type GapNotice = fn(u64) -> String;

/// A handle to the queue. Its thread runs as long as the process.
#[derive(Clone, Default)]
pub struct LineQueue(Arc<Shared>);

#[derive(Default)]
struct Shared {
    state: Mutex<State>,
    pushed: Condvar,
    written: Condvar,
}

#[derive(Default)]
struct State {
    lines: VecDeque<Vec<u8>>,
    bytes: usize,
    /// The number of lines ever pushed.
    pushed: u64,
    /// The writer is done with this many of them.
    finished: u64,
    /// The dropped lines that no notice has mentioned yet.
    gap: u64,
    /// Why the last write has failed, if it has.
    error: Option<io::Error>,
}

impl LineQueue {
    /// Starts the thread `name`, which alone waits for `writer`.
    pub fn start(name: &str, mut writer: impl Write + Send + 'static, notice: GapNotice) -> io::Result<Self> {
        let queue = Self::default();
        let source = queue.clone();
        std::thread::Builder::new().name(name.to_owned()).spawn(move || {
            loop {
                source.write_next(&mut writer, notice);
            }
        })?;
        Ok(queue)
    }

    /// Never waits for the writer. A full queue drops its oldest lines.
    pub fn push(&self, line: &[u8]) {
        let mut state = self.lock();
        while state.bytes + line.len() > MAX_QUEUED_BYTES
            && let Some(oldest) = state.lines.pop_front()
        {
            state.bytes -= oldest.len();
            state.count_dropped();
        }

        state.lines.push_back(line.to_vec());
        state.bytes += line.len();
        state.pushed += 1;
        self.0.pushed.notify_one();
    }

    /// Waits at most `limit` until the lines pushed so far are written.
    pub fn flush_within(&self, limit: Duration) {
        let end = self.lock().pushed;
        self.wait_for(end, limit);
    }

    /// Waits until the lines pushed so far are written, or the writer has taken none for `patience`. Fails if the last write has.
    pub fn drain(&self, patience: Duration) -> io::Result<()> {
        let end = self.lock().pushed;
        loop {
            let next = self.lock().finished + 1;
            if next > end || !self.wait_for(next, patience) {
                return self.lock().error.take().map_or(Ok(()), Err);
            }
        }
    }

    fn wait_for(&self, finished: u64, limit: Duration) -> bool {
        let waited = self.0.written.wait_timeout_while(self.lock(), limit, |state| state.finished < finished);
        !waited.unwrap_or_else(PoisonError::into_inner).1.timed_out()
    }

    fn write_next(&self, writer: &mut impl Write, notice: GapNotice) {
        let waited = self.0.pushed.wait_while(self.lock(), |state| state.lines.is_empty());
        let mut state = waited.unwrap_or_else(PoisonError::into_inner);
        let Some(line) = state.lines.pop_front() else { return };
        state.bytes -= line.len();
        let number = state.pushed - state.lines.len() as u64;
        let gap = std::mem::take(&mut state.gap);
        drop(state);

        // One write for each line keeps lines whole in a pipe that several processes share.
        let mut write = |bytes: &[u8]| writer.write_all(bytes).and_then(|()| writer.flush());
        let is_gap_told = gap == 0 || write(notice(gap).as_bytes()).is_ok();
        let error = write(&line).err();

        let mut state = self.lock();
        if !is_gap_told {
            state.gap += gap;
        }
        // A reader that has closed its pipe wants no more lines, and so misses none.
        if error.as_ref().is_some_and(|error| error.kind() != ErrorKind::BrokenPipe) {
            state.count_dropped();
        }
        state.error = error;
        state.finished = number;
        self.0.written.notify_all();
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn count_dropped(&mut self) {
        self.gap += 1;
        node::count_dropped_log_line();
    }
}

/// `tracing_subscriber` writes each event in one call.
impl Write for LineQueue {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.push(line);
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs::File;
    use std::io::{BufRead, BufReader};

    const LONG: Duration = Duration::from_mins(1);

    fn notice(lines: u64) -> String {
        format!("dropped {lines}\n")
    }

    #[test]
    fn an_unread_pipe_loses_old_lines_and_its_notices_account_for_each() {
        const LINES: u64 = 5_000;
        let (reader, writer) = io::pipe().unwrap();
        let queue = LineQueue::start("test", writer, notice).unwrap();
        for number in 0..LINES {
            queue.push(format!("{number:01000}\n").as_bytes());
        }
        assert!(queue.lock().bytes <= MAX_QUEUED_BYTES);
        queue.drain(Duration::from_millis(10)).unwrap();

        let mut lines = BufReader::new(reader).lines();
        let mut next = 0;
        let mut dropped = 0;
        while next < LINES {
            let line = lines.next().unwrap().unwrap();
            if let Some(gap) = line.strip_prefix("dropped ") {
                let gap: u64 = gap.parse().unwrap();
                dropped += gap;
                next += gap;
                assert!(next < LINES, "the last line is kept");
            } else {
                assert_eq!(line.parse(), Ok(next));
                next += 1;
            }
        }
        assert!(dropped > LINES / 2, "{dropped}");
    }

    #[test]
    fn a_drained_queue_has_written_every_line() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let queue = LineQueue::start("test", file.reopen().unwrap(), notice).unwrap();
        for _ in 0..1_000 {
            queue.push(b"line\n");
        }

        queue.drain(LONG).unwrap();
        assert_eq!(std::fs::read_to_string(file.path()).unwrap(), "line\n".repeat(1_000));
    }

    #[test]
    fn lines_for_a_full_disk_count_as_dropped() {
        let queue = LineQueue::start("test", File::options().write(true).open("/dev/full").unwrap(), notice).unwrap();
        queue.push(b"one\n");
        queue.push(b"two\n");

        assert_eq!(queue.drain(LONG).unwrap_err().kind(), ErrorKind::StorageFull);
        assert_eq!(queue.lock().gap, 2);
    }
}
