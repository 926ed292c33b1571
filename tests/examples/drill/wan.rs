//! The emulated network between regions, whose lines `icefarm wan` cuts without any privilege.

use crate::site::Site;
use cluster_tests::must;
use std::fs;

/// Shorter than the real distances, because the checks send their requests one after the other.
const REGIONS: &str = "local_rtt_ms = 0.5
regions = { VA = { name = 'Virginia' }, IR = { name = 'Ireland' }, TO = { name = 'Tokyo' } }
rtt_ms = { VA = { IR = 8, TO = 30 }, IR = { TO = 30 } }
";

/// Puts the founders on the network, as `icefarm up --regions` does. Later nodes and gateways inherit it.
pub fn install(site: &Site) {
    let mut wan = vec!["regions = 'regions.toml'".to_owned(), "[nodes]".to_owned()];
    for &node in site.running() {
        wan.push(format!("'{}' = '{}'", site.address(node), site.place(node).region));

        let path = site.cluster().home(node).join("node.toml");
        let config = must(fs::read_to_string(&path));
        if !config.lines().any(|line| line.starts_with("wan =")) {
            must(fs::write(path, format!("wan = '../wan.toml'\n{config}")));
        }
    }

    let data = site.cluster().data();
    must(fs::write(data.join("regions.toml"), REGIONS));
    must(fs::write(data.join("wan.toml"), wan.join("\n")));
}
