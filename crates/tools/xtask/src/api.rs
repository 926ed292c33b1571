//! Checks the HTTP API against its OpenAPI document with a tool that generates requests from it (<https://schemathesis.io>). Also runs
//! programs as game teams write them: with clients generated from that document, and with the SDKs.

use crate::{
    Failure, python, setup,
    workspace::{Workspace, create_folder, once, succeed},
};
use std::{fs, path::PathBuf, process::Command};

/// The folder with the programs, and with the pinned versions of the tools that they need.
const PROGRAMS: &str = "tests/programs";

/// Runs the checks against clusters of this build. `extended` adds a Rust program outside the workspace, which compiles the SDK again.
pub fn check(workspace: &Workspace, extended: bool) -> Result<(), Failure> {
    let python = python::install(workspace, "python")?;
    let typescript = typescript(workspace)?;
    succeed(
        Command::new(workspace.tested_program("examples/openapi_conformance")).arg(python.join("bin/schemathesis")),
    )?;
    let mut programs = Command::new(workspace.tested_program("examples/programs"));
    succeed(programs.args([python, typescript]).args(extended.then_some("--extended")))
}

/// Installs the tools for `TypeScript`, and the SDK as it would be published.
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
    crate::page::pack_sdk(workspace, &tools)?;
    Ok(tools)
}
