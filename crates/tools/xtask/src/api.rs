//! Checks the HTTP API against its OpenAPI document with a tool that generates requests from it (<https://schemathesis.io>). Also runs
//! programs as game teams write them: with clients generated from that document, and with the SDKs.

use crate::{
    Failure, python, setup,
    workspace::{Workspace, create_folder, once, succeed},
};
use std::{fs, path::PathBuf, process::Command};

/// The folder with the programs, and with the pinned versions of the tools that they need.
const PROGRAMS: &str = "tests/programs";

/// Runs the checks against clusters of this build. `extended` adds random requests, and a Rust program outside the workspace, which
/// compiles the SDK again.
pub fn check(workspace: &Workspace, extended: bool) -> Result<(), Failure> {
    let [python, typescript] = install(workspace)?;
    crate::page::pack_sdk(workspace, &typescript)?;

    let flag = extended.then_some("--extended");
    succeed(workspace.example("openapi_conformance").arg(python.join("bin/schemathesis")).args(flag))?;
    succeed(workspace.example("programs").args([python, typescript]).args(flag))
}

/// Returns the folders with the tools for Python and for TypeScript.
pub fn install(workspace: &Workspace) -> Result<[PathBuf; 2], Failure> {
    crate::page::npm_packages(workspace)?;
    Ok([python::install(workspace, "python")?, typescript(workspace)?])
}

fn typescript(workspace: &Workspace) -> Result<PathBuf, Failure> {
    setup::page_programs()?;
    let from = workspace.root.join(PROGRAMS).join("typescript");
    let tools = workspace.target.join("typescript");
    once(&tools, &from.join("package-lock.json"), |folder| {
        create_folder(folder)?;
        for name in ["package.json", "package-lock.json"] {
            let path = folder.join(name);
            fs::copy(from.join(name), &path).map_err(|source| Failure::Write { path, source })?;
        }
        succeed(Command::new("npm").current_dir(folder).args(["ci", "--no-audit", "--no-fund"]))
    })?;
    Ok(tools)
}
