//! Gives the measured server a core of its own, and the driver all others.

use generator::Failure;
use generator::cluster::children;
use harness::Process;
use std::process::Command;

/// When dropped, it lets this process use all its cores again.
pub struct Pinning {
    allowed: String,
}

impl Pinning {
    /// On a single core it changes nothing.
    pub fn isolate(server: u32) -> Result<Self, Failure> {
        let status = std::fs::read_to_string("/proc/self/status")?;
        let allowed =
            status.lines().find_map(|line| line.strip_prefix("Cpus_allowed_list:")).unwrap_or_default().trim();
        let mut cores = Vec::new();
        for range in allowed.split(',') {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            cores.extend((first.parse::<u32>()?..=last.parse()?).map(|core| core.to_string()));
        }

        let this = Self { allowed: allowed.to_owned() };
        let Some(own) = cores.pop().filter(|_| !cores.is_empty()) else { return Ok(this) };
        let others = cores.join(",");
        let mut pids = vec![std::process::id()];
        while let Some(pid) = pids.pop() {
            pids.extend(children(pid)?);
            pin(pid, if pid == server { &own } else { &others })?;
        }
        Ok(this)
    }
}

impl Drop for Pinning {
    fn drop(&mut self) {
        let _ = pin(std::process::id(), &self.allowed);
    }
}

fn pin(pid: u32, cores: &str) -> Result<(), harness::Error> {
    let attempt = || Process::run("taskset", Command::new("taskset").args(["-a", "-c", "-p", cores, &pid.to_string()]));
    // It fails if a thread ends meanwhile.
    attempt().or_else(|_| attempt()).map(drop)
}
