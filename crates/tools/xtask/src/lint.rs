//! The toolchain's checks of the Rust sources. Warnings are errors.

use crate::{
    Failure,
    workspace::{WITH_EXAMPLES, Workspace, succeed},
};

/// Checks the formatting.
pub fn format(workspace: &Workspace) -> Result<(), Failure> {
    succeed(&mut workspace.cargo(&["fmt", "--all", "--check"]))
}

/// Lints every target, tests and examples included.
pub fn clippy(workspace: &Workspace) -> Result<(), Failure> {
    succeed(&mut workspace.cargo_for_all("clippy", &["--all-targets", WITH_EXAMPLES, "--", "--deny", "warnings"]))
}

/// Builds the documentation. (The step `doctests` runs the examples in it.)
pub fn doc(workspace: &Workspace) -> Result<(), Failure> {
    succeed(workspace.cargo_for_all("doc", &["--no-deps"]).env("RUSTDOCFLAGS", "--deny warnings"))
}
