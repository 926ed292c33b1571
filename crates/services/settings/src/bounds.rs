//! The upper bound of numbers in `node.toml` and `live.toml`, which keeps unit conversions from overflowing.

/// The bound of every key without a tighter one. As MiB it is below 2^53 bytes, and as seconds below 2^53 microseconds, so no conversion
/// overflows, and metrics hold the value exactly.
const MAX: u64 = u32::MAX as u64;

/// Names the first of these keys whose value is too high.
pub fn check(values: &[(&str, u64)]) -> Result<(), String> {
    match values.iter().find(|(_, value)| *value > MAX) {
        Some((key, value)) => Err(format!("{key} = {value} is out of range: at most {MAX}")),
        None => Ok(()),
    }
}

/// The parser's message, with the range of a type in place of its name.
pub fn explain(error: &toml::de::Error) -> String {
    error.to_string().trim_end().replace("expected u32", &format!("expected a whole number, at most {MAX}"))
}

#[cfg(test)]
mod tests {
    use crate::NodeConfig;
    use std::fs;

    /// Loads a node's files, one of which has `line` in `table`.
    fn load(file: &str, table: &str, line: &str) -> Result<NodeConfig, String> {
        let folder = std::env::temp_dir().join(format!("icefarm-maxima-{}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        // The base point of Ed25519: any valid public key will do.
        let (cluster, key) = ("0".repeat(32), format!("58{}", "66".repeat(31)));
        let mut node = format!(
            "node = 'n1'\ncluster = '{cluster}'\ndata = 'd'\nkeys = 'k'\nworld = 'w'\ntoken_key = '{key}'\nplayer_key = '{key}'\n\
             layout = {{ shards = 1, voters = 1 }}\n\
             nodes = [{{ node = 'n1', region = 'r', quic = '127.0.0.1:1', http = '127.0.0.1:2' }}]\n"
        );
        let mut live = String::new();
        if file == "node.toml" { &mut node } else { &mut live }.extend([table, "\n", line]);
        fs::write(folder.join("node.toml"), node).unwrap();
        fs::write(folder.join("live.toml"), live).unwrap();
        let loaded = NodeConfig::load(&folder.join("node.toml"));
        fs::remove_dir_all(&folder).unwrap();
        loaded.map_err(|error| error.to_string())
    }

    #[test]
    fn every_number_is_accepted_at_its_maximum_and_refused_above_it() {
        let storage = ["checkpoint_kib", "log_mib", "snapshot_mib_per_s", "memory_mib", "reserve_mib"];
        let http = ["commands_per_s", "requests_per_s", "sockets", "connections"];
        for (file, table, keys) in [
            ("node.toml", "[timing]", &["election_timeout_ms"][..]),
            ("node.toml", "[storage]", &storage),
            ("node.toml", "[http]", &http),
            ("live.toml", "", &["replace_after_s"]),
            ("live.toml", "[http]", &http),
            ("live.toml", "[http]", &["idle_s", "drain_s"]),
        ] {
            for key in keys {
                load(file, table, &format!("{key} = 4294967295")).unwrap();
                // As MiB, 2^44 would wrap around to 0 bytes.
                for value in [1 << 32, 1 << 44, i64::MAX] {
                    let error = load(file, table, &format!("{key} = {value}")).unwrap_err();
                    assert!([file, key, "at most 4294967295"].iter().all(|word| error.contains(word)), "{error}");
                }
            }
        }
        let error = load("node.toml", "[timing]", &format!("probe_ms = {}", i64::MAX)).unwrap_err();
        assert!(error.contains("at most 4294967295"), "{error}");

        let config = load("node.toml", "[threads]", "gateway = 1024").unwrap();
        assert_eq!(
            (config.gateway_threads.get(), config.workers),
            (1_024, std::thread::available_parallelism().unwrap())
        );
        for (key, count) in [("gateway", 0), ("workers", 0), ("workers", 1_025)] {
            let error = load("node.toml", "[threads]", &format!("{key} = {count}")).unwrap_err();
            assert!(error.contains(&format!("threads: {key} is {count} (1 to 1024")), "{error}");
        }
    }
}
