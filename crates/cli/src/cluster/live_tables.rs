//! `up --game-server`, `--pictures` and `--local-wallets`: writes their keys into the `live.toml` of every node and gateway.

use super::files;
use crate::output::Failure;
use settings::{GameServerTable, read_text};
use std::io::ErrorKind;
use std::path::Path;
use toml::Table;

const SECRET_VARIABLE: &str = "ICEFARM_GAME_SECRET";

/// Some keys of one table.
pub struct LiveTable {
    name: &'static str,
    keys: Table,
}

pub fn local_wallets() -> LiveTable {
    LiveTable { name: "accounts", keys: Table::from_iter([("local_wallets".to_owned(), true.into())]) }
}

/// The path is absolute, because each `live.toml` is in another folder.
pub fn pictures(directory: &Path) -> Result<LiveTable, Failure> {
    let unreadable = |error| Failure::usage(format!("--pictures {}: {error}", directory.display()));
    let path = directory.read_dir().and_then(|_| directory.canonicalize()).map_err(unreadable)?;
    Ok(LiveTable { name: "http", keys: Table::from_iter([("pictures".to_owned(), path.display().to_string().into())]) })
}

/// The table for `url`, with the secret from the environment. An argument would show the secret to every user of the machine.
pub fn game_server(url: &str) -> Result<LiveTable, Failure> {
    let secret = std::env::var(SECRET_VARIABLE).map_err(|_| {
        Failure::usage(format!("--game-server needs a secret in {SECRET_VARIABLE}"))
            .hint(format!("export {SECRET_VARIABLE}=whsec_$(openssl rand -base64 32)"))
    })?;

    let table = GameServerTable { url: url.to_owned(), secret: Some(secret.clone()), ..GameServerTable::default() };
    table.check(Path::new(".")).map_err(|why| Failure::usage(format!("--game-server and {SECRET_VARIABLE}: {why}")))?;
    let keys = Table::from_iter([("url".to_owned(), table.url.into()), ("secret".to_owned(), secret.into())]);
    Ok(LiveTable { name: "game_server", keys })
}

/// Sets the keys of `table` in all folders of the cluster in `data`.
pub fn install(data: &Path, table: &LiveTable) -> Result<(), Failure> {
    let nodes = files::node_dirs(data)?.into_iter().map(|node| node.to_string());
    for folder in nodes.chain(files::gateway_dirs(data)?.into_iter().map(|gateway| gateway.name)) {
        let path = data.join(folder).join("live.toml");
        let text = match read_text(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
            read => read.map_err(|error| Failure::io("read", &path, &error))?,
        };

        let updated = with_table(&text, table)
            .map_err(|error| Failure::usage(format!("{}: {}", path.display(), error.message())))?;
        if updated != text {
            transport::key_file::write_secret(&path, updated.as_bytes()).map_err(Failure::machine)?;
        }
    }
    Ok(())
}

/// The file keeps its comments, unless a table that it already has must change.
fn with_table(text: &str, LiveTable { name, keys }: &LiveTable) -> Result<String, toml::de::Error> {
    let mut live: Table = text.parse()?;
    let Some(known) = live.get_mut(*name).and_then(toml::Value::as_table_mut) else {
        return Ok(format!("{text}\n[{name}]\n{keys}"));
    };

    let before = known.clone();
    known.extend(keys.clone());
    Ok(if *known == before { text.to_owned() } else { live.to_string() })
}

#[test]
fn other_settings_survive() {
    let table = |url: &str| LiveTable { name: "game_server", keys: Table::from_iter([("url".to_owned(), url.into())]) };
    let first = with_table("# mine\nlog = 'debug'", &table("a")).unwrap() + "timeout_ms = 5\n";
    assert!(first.starts_with("# mine\n"));
    assert_eq!(with_table(&first, &table("a")).unwrap(), first);

    let second: Table = with_table(&first, &table("b")).unwrap().parse().unwrap();
    assert_eq!(second, "log = 'debug'\n[game_server]\nurl = 'b'\ntimeout_ms = 5".parse().unwrap());
}
