//! The option `--key-file` of every verb that writes or reads an archive, and `backup keygen`.

use super::present;
use crate::args::Globals;
use crate::output::{Failure, text};
use archive::Store;
use archive_io::{KeyError, Keys, Target};
use serde_json::json;
use std::env;
use std::fs::File;
use std::io::{Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

/// Far more than the most keys with their comments.
const MAX_FILE_BYTES: u64 = 1 << 20;
const HOW_TO_MAKE: &str = "`icefarm admin backup keygen FILE` makes a key file, and so does `age-keygen`";
/// Without the option, this variable lists the files, as `PATH` lists folders.
const VARIABLE: &str = "ICEFARM_KEY_FILE";

#[derive(Clone, Debug, clap::Args)]
pub struct KeyArgs {
    /// The archive's key, an identity of age. New files are encrypted for each key in this file; repeat the option for earlier
    /// keys, which only decrypt [env: `ICEFARM_KEY_FILE`, with `:` between files]
    #[arg(long = "key-file", value_name = "FILE")]
    files: Vec<PathBuf>,
}

impl KeyArgs {
    pub fn read(&self) -> Result<Keys, Failure> {
        let listed = || Some(env::split_paths(&env::var_os(VARIABLE)?).collect());
        let files = if self.files.is_empty() { listed().unwrap_or_default() } else { self.files.clone() };
        let all = files.iter().map(|path| read_file(path)).collect::<Result<Vec<_>, _>>()?;
        Ok(all.into_iter().reduce(Keys::also_reading).unwrap_or_default())
    }

    /// Opens an archive that exists.
    pub fn open(&self, target: &Target) -> Result<Box<dyn Store>, Failure> {
        Ok(target.open(self.read()?, present::note_retry)?)
    }
}

/// Writes a new key into a new file.
pub fn generate(globals: &Globals, path: &Path) -> Result<(), Failure> {
    let key = Keys::generate();
    let write = || {
        let mut file = File::options().write(true).create_new(true).mode(0o600).open(path)?;
        file.write_all(key.as_bytes())?;
        file.sync_all()?;
        File::open(std::path::absolute(path)?.with_file_name("."))?.sync_all()
    };
    write().map_err(|error| Failure::io("create", path, &error))?;

    let names = read_file(path)?.names().clone();
    let text = format!(
        "{} has the key {}\nKeep a copy away from the cluster and the archive: without it, nothing can be restored.\n",
        path.display(),
        text::list(&names)
    );
    present::result(globals, &json!({ "outcome": "created", "keys": names }), &text)
}

fn read_file(path: &Path) -> Result<Keys, Failure> {
    // A variable that was left empty by mistake must not switch the encryption off.
    if path.as_os_str().is_empty() {
        return Err(Failure::usage(format!("{VARIABLE} has an empty file name")).hint("name a key file, or unset it"));
    }
    // The message would put the key into a log.
    if path.to_string_lossy().to_ascii_uppercase().contains("AGE-SECRET-KEY-") {
        return Err(Failure::usage("--key-file takes the name of a file, not the key itself").hint(HOW_TO_MAKE));
    }

    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(MAX_FILE_BYTES).read_to_end(&mut bytes));
    read.map_err(|error| Failure::usage(format!("cannot read the key file {}: {error}", path.display())))?;

    let text = world::text::decode(bytes.clone()).unwrap_or_else(|_| String::from_utf8_lossy(&bytes).into_owned());
    let refuse =
        |error: KeyError| Failure::usage(format!("the key file {}: {error}", path.display())).hint(HOW_TO_MAKE);
    Keys::parse(&text).map_err(refuse)
}
