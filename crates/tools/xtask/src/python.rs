//! Installs Python programs that tests use, each set in a virtual environment of its own.

use crate::{
    Failure, setup,
    workspace::{Workspace, once, succeed},
};
use std::{path::PathBuf, process::Command};

/// Installs `tests/programs/NAME/requirements.txt` into `target/NAME`, and returns that path.
pub fn install(workspace: &Workspace, name: &str) -> Result<PathBuf, Failure> {
    setup::python()?;
    let wanted = workspace.root.join("tests/programs").join(name).join("requirements.txt");
    let tools = workspace.target.join(name);
    once(&tools, &wanted, |folder| {
        succeed(Command::new("python3").args(["-m", "venv", "--clear"]).arg(folder))?;
        let pip = ["-m", "pip", "install", "--quiet", "--no-compile", "--requirement"];
        succeed(Command::new(folder.join("bin/python")).args(pip).arg(&wanted))
    })?;
    Ok(tools)
}
