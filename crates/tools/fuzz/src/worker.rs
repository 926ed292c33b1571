//! Runs one target, and checks the properties that all targets share: no panic, and no allocation out of proportion to the input.

use crate::random::Random;
use crate::scratch;
use crate::targets::Target;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::{Duration, Instant};
use std::{io, process, thread};

/// The stack size of the threads on which a node decodes.
const STACK_BYTES: usize = 2 << 20;
/// A runaway allocation must abort the worker before it exhausts the machine.
const ADDRESS_SPACE_BYTES: u64 = 1 << 30;
/// The heap that a check may use per byte of input. LZ4 expands a byte to 255, and an enum of one byte can take as much in memory.
const HEAP_PER_BYTE: usize = 512;

/// Runs `work` with limited memory and stack. Returns `false` if it panicked.
pub fn confined(work: impl FnOnce() -> io::Result<()> + Send) -> io::Result<bool> {
    for (resource, bytes) in [(Resource::As, ADDRESS_SPACE_BYTES), (Resource::Core, 0)] {
        let limit = getrlimit(resource);
        setrlimit(resource, Rlimit { current: Some(bytes.min(limit.current.unwrap_or(u64::MAX))), ..limit })?;
    }
    let builder = thread::Builder::new().name("fuzz".to_owned()).stack_size(STACK_BYTES);
    let result = thread::scope(|scope| builder.spawn_scoped(scope, work).map(thread::ScopedJoinHandle::join));
    scratch::remove(process::id());
    result?.map_or(Ok(false), |result| result.map(|()| true))
}

/// Checks inputs for `duration`, or else the target's fixed number. After a failure, `file` holds the input that caused it.
pub fn fuzz(target: &Target, seed: u64, duration: Option<Duration>, file: &Path) -> io::Result<()> {
    let (file, begun, mut random) = (File::create(file)?, Instant::now(), Random::new(seed));
    let (mut cases, mut accepted) = (0, 0);
    while duration.map_or(cases < target.cases, |duration| begun.elapsed() < duration) {
        let input = (target.generate)(&mut random);
        file.write_all_at(&input, 0)?;
        file.set_len(input.len() as u64)?;
        accepted += u64::from(check(target, &input));
        cases += 1;
    }
    // A generator that no longer matches its format would exercise only the first error path.
    assert!(cases < target.cases || accepted >= cases / 50, "only {accepted} of {cases} inputs are valid");
    let (percent, seconds) = (100 * accepted / cases.max(1), begun.elapsed().as_secs_f64());
    println!("{:<16} {cases:>9} cases {percent:>3}% accepted {seconds:>7.1} s", target.name);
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
