//! Checks the C# SDK (`game-client/csharp`). Unless `PATH` has version 8 of the .NET SDK, it is installed in `target/dotnet`.

use crate::{
    Failure, setup,
    workspace::{Workspace, succeed},
};
use std::{
    path::{Path, PathBuf},
    process::Command,
};

/// The package in conda-forge. It includes the reference assemblies of .NET Standard 2.1, so a build downloads nothing.
const PACKAGE: &str = "dotnet-sdk=8";
const TESTS: &str = "target/bin/IceFarm.Tests/debug_net8.0/IceFarm.Tests.dll";
const MONO_TESTS: &str = "target/bin/IceFarm.Tests/debug_netstandard2.1/IceFarm.Tests.dll";

/// No traffic and no lingering processes. Without cultures, `dotnet` does not need the system's ICU.
const ENVIRONMENT: [(&str, &str); 5] = [
    ("DOTNET_CLI_TELEMETRY_OPTOUT", "1"),
    ("DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE", "1"),
    ("DOTNET_GENERATE_ASPNET_CERTIFICATE", "0"),
    ("DOTNET_NOLOGO", "1"),
    ("DOTNET_SYSTEM_GLOBALIZATION_INVARIANT", "1"),
];

/// Builds the SDK with its lints, checks the format, and runs the tests whose names contain one of `filters`, or all.
///
/// They run under .NET and under Mono, whose `System.Net` is another implementation.
pub fn check(workspace: &Workspace, filters: &[String]) -> Result<(), Failure> {
    let program = provide(workspace)?;
    setup::mono()?;

    let folder = workspace.root.join("game-client/csharp");
    let dotnet = |arguments: &[&str]| {
        let mut command = Command::new(&program);
        command.current_dir(&folder).envs(ENVIRONMENT).args(arguments);
        command
    };

    succeed(&mut dotnet(&["build", "Tests", "--disable-build-servers", "--verbosity", "quiet"]))?;
    succeed(&mut dotnet(&["format", "whitespace", "--folder", "--exclude", "target", "--verify-no-changes"]))?;

    let server = workspace.tested_program("icefarm");
    succeed(dotnet(&[TESTS]).args(filters).env("ICEFARM", &server))?;
    succeed(Command::new("mono").arg(folder.join(MONO_TESTS)).args(filters).env("ICEFARM", &server))
}

/// Finds or installs `dotnet`.
fn provide(workspace: &Workspace) -> Result<PathBuf, Failure> {
    let prefix = workspace.target.join("dotnet");
    let installed = prefix.join("lib/dotnet/dotnet");
    if let Some(found) = [Path::new("dotnet"), &installed].into_iter().find(|program| is_version_8(program)) {
        return Ok(found.to_owned());
    }

    setup::conda_install(&prefix, &[PACKAGE], "dotnet of version 8 of the .NET SDK (for the tests of the C# SDK)")?;
    Ok(installed)
}

/// A later SDK would have to download the reference assemblies of version 8.
fn is_version_8(program: &Path) -> bool {
    let version = Command::new(program).arg("--version").envs(ENVIRONMENT).output();
    version.is_ok_and(|version| version.status.success() && version.stdout.starts_with(b"8."))
}
