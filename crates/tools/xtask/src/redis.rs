//! Provides the Redis of the race. It needs `WAITAOF`, which came with version 7.2, and Debian 12 has 7.0.

use crate::workspace::Workspace;
use crate::{Failure, setup};
use std::env;
use std::ffi::OsString;
use std::process::Command;

const PROGRAM: &str = "redis-server";
const MIN_VERSION: (u32, u32) = (7, 2);

/// Returns a `PATH` that has a suitable `redis-server`. Unless the present one does, Redis is installed in `target/redis`.
pub fn provide(workspace: &Workspace) -> Result<OsString, Failure> {
    let path = env::var_os("PATH").unwrap_or_default();
    let output = Command::new(PROGRAM).arg("--version").output();
    if output.is_ok_and(|output| version(&String::from_utf8_lossy(&output.stdout)) >= Some(MIN_VERSION)) {
        return Ok(path);
    }

    let prefix = workspace.target.join("redis");
    let programs = prefix.join("bin");
    if !programs.join(PROGRAM).exists() {
        setup::conda_install(&prefix, &["redis-server>=7.2"], "redis-server 7.2 or later (a peer of the race)")?;
    }

    let mut extended = programs.into_os_string();
    extended.push(":");
    extended.push(path);
    Ok(extended)
}

/// The first two numbers in the output of `redis-server --version`.
fn version(text: &str) -> Option<(u32, u32)> {
    let mut numbers = text.split_once(" v=")?.1.split('.').map(str::parse);
    Some((numbers.next()?.ok()?, numbers.next()?.ok()?))
}

#[test]
fn the_redis_of_debian_12_is_too_old() {
    assert!(version("Redis server v=7.0.15 sha=00000000:0 malloc=jemalloc-5.3.0") < Some(MIN_VERSION));
    assert!(version("Redis server v=8.0.1 sha=00000000:0") >= Some(MIN_VERSION));
    assert_eq!(version("something else"), None);
}
