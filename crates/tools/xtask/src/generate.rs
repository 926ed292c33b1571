//! Files that are generated from others, and kept in the repository so that reading or using them does not require this tool.

use crate::{
    Failure, figures,
    workspace::{Workspace, capture, succeed},
};
use std::{fs, process::Command};

/// The path of the generated TypeScript types for the messages.
pub const MESSAGES: &str = "game-client/packages/sdk/src/messages.ts";
/// The cargo target of the generator, an example of the gateway.
pub const TARGET: &str = "--example=typescript";

/// `generate`
pub fn run() -> Result<(), Failure> {
    let workspace = Workspace::find()?;
    figures::generate(&workspace)?;

    build(&workspace)?;
    let made = messages(&workspace)?;
    let path = workspace.root.join(MESSAGES);
    if fs::read(&path).is_ok_and(|known| known == made) {
        println!("{MESSAGES} is current");
        return Ok(());
    }
    fs::write(&path, made).map_err(|source| Failure::Write { path, source })?;
    println!("{MESSAGES} is written");
    Ok(())
}

/// Builds the generator.
pub fn build(workspace: &Workspace) -> Result<(), Failure> {
    succeed(&mut workspace.build_for_tests(&[TARGET]))
}

/// Fails unless the files in the repository are what the built generator prints, and the tables of figures those of the reports.
pub fn verify(workspace: &Workspace) -> Result<(), Failure> {
    figures::verify(workspace)?;

    let path = workspace.root.join(MESSAGES);
    if fs::read(&path).map_err(|source| Failure::Read { path, source })? == messages(workspace)? {
        return Ok(());
    }
    let problem = "it does not match the gateway's types: run `cargo xtask generate`".to_owned();
    Err(Failure::Malformed { path: MESSAGES.to_owned(), problem })
}

fn messages(workspace: &Workspace) -> Result<Vec<u8>, Failure> {
    capture(&mut Command::new(workspace.tested_program("examples/typescript"))).map(String::into_bytes)
}
