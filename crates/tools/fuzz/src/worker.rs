//! Runs one target, and checks the properties that all targets share: no panic, and no allocation out of proportion to the input.

use crate::random::Random;
use crate::targets::Target;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::{Duration, Instant};
use std::{io, thread};

/// The stack size of the threads on which a node decodes and applies.
const STACK_BYTES: usize = 2 << 20;
/// A runaway allocation must abort the worker before it exhausts the machine.
const HEAP_BYTES: u64 = 1 << 30;
/// The heap that a check may use per byte of input. LZ4 expands a byte to 255, and an enum of one byte can take as much in memory.
const HEAP_PER_BYTE: usize = 512;

/// Limits the memory of this process, and the stack of its main thread, on which libFuzzer calls the checks.
pub fn limit_resources() -> io::Result<()> {
    for (resource, bytes) in [(Resource::Data, HEAP_BYTES), (Resource::Stack, STACK_BYTES as u64), (Resource::Core, 0)]
    {
        let limit = getrlimit(resource);
        setrlimit(resource, Rlimit { current: Some(bytes.min(limit.current.unwrap_or(u64::MAX))), ..limit })?;
    }
    Ok(())
}

/// Runs `work` with limited memory and stack. Returns `false` if it panicked.
pub fn confined(work: impl FnOnce() -> io::Result<()> + Send) -> io::Result<bool> {
    limit_resources()?;
    let builder = thread::Builder::new().name("fuzz".to_owned()).stack_size(STACK_BYTES);
    let result = thread::scope(|scope| builder.spawn_scoped(scope, work).map(thread::ScopedJoinHandle::join));
    result?.map_or(Ok(false), |result| result.map(|()| true))
}

/// A series of checks. After a failure, its file holds the input that caused it.
pub struct Run {
    target: &'static Target,
    file: File,
    begun: Instant,
    cases: u64,
    accepted: u64,
}

impl Run {
    pub fn new(target: &'static Target, file: &Path) -> io::Result<Self> {
        Ok(Self { target, file: File::create(file)?, begun: Instant::now(), cases: 0, accepted: 0 })
    }

    pub fn check(&mut self, input: &[u8]) -> io::Result<()> {
        self.file.write_all_at(input, 0)?;
        self.file.set_len(input.len() as u64)?;
        self.accepted += u64::from(check(self.target, input));
        self.cases += 1;
        Ok(())
    }

    pub fn cases(&self) -> u64 {
        self.cases
    }

    pub fn report(&self) {
        let (percent, seconds) = (100 * self.accepted / self.cases.max(1), self.begun.elapsed().as_secs_f64());
        println!("{:<16} {:>9} cases {percent:>3}% accepted {seconds:>7.1} s", self.target.name, self.cases);
    }
}

/// Checks the target's regressions, and then generated inputs: for `duration`, or else the target's fixed number.
pub fn fuzz(target: &'static Target, seed: u64, duration: Option<Duration>, file: &Path) -> io::Result<()> {
    let (mut run, mut random) = (Run::new(target, file)?, Random::new(seed));
    if target.regressions().exists() {
        fs::read_dir(target.regressions())?.try_for_each(|entry| run.check(&fs::read(entry?.path())?))?;
    }
    while duration.map_or(run.cases < target.cases, |duration| run.begun.elapsed() < duration) {
        run.check(&(target.generate)(&mut random))?;
    }
    // A generator that no longer matches its format would exercise only the first error path.
    let Run { cases, accepted, .. } = run;
    assert!(cases < target.cases || accepted >= cases / 50, "only {accepted} of {cases} inputs are valid");
    run.report();
    Ok(())
}

/// Checks a saved input.
pub fn replay(target: &Target, input: &[u8]) {
    let verdict = if check(target, input) { "accepted" } else { "refused" };
    println!("{}: the input is {verdict}, and all properties hold", target.name);
}

fn check(target: &Target, input: &[u8]) -> bool {
    let mut is_accepted = false;
    let peak = allocation_counter::measure(|| is_accepted = (target.check)(input)).bytes_max;
    let limit = target.fixed_heap + HEAP_PER_BYTE * input.len();
    assert!(peak <= limit as u64, "{peak} bytes allocated for an input of {}; the limit is {limit}", input.len());
    is_accepted
}
