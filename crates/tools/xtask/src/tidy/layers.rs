//! Imports go in one direction only, pure crates build only on pure crates, and features that tests need do not change what is tested.

use super::Finding;
use super::tree::{Member, Tree};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// No clock, no OS randomness, no tokio: values in, values out.
    Pure,
    /// Also deterministic, but built on `storage` or on further libraries: the simulator, and the services that it runs.
    Deterministic,
    /// Does I/O.
    Io,
}
use Kind::{Deterministic, Io, Pure};

/// One crate, and the crates that it may use.
pub struct Layer {
    pub name: &'static str,
    pub kind: Kind,
    /// The crates of this workspace that it may use, separated by spaces.
    pub imports: &'static str,
}

const fn layer(name: &'static str, kind: Kind, imports: &'static str) -> Layer {
    Layer { name, kind, imports }
}

/// From the lowest layer up: each crate may use only those listed before it, so there can be no cycle. `ARCHITECTURE.md` explains why.
pub const LAYERS: &[Layer] = &[
    layer("primitives", Pure, ""),
    layer("world", Pure, "primitives"),
    layer("actions", Pure, "primitives world"),
    layer("intershard", Pure, "primitives world"),
    layer("land", Pure, "primitives world actions intershard"),
    layer("pacing", Pure, ""),
    layer("paxos", Pure, ""),
    layer("placement", Pure, "primitives paxos"),
    layer("wire", Pure, "primitives world actions intershard paxos placement"),
    layer("shard", Pure, "primitives world actions intershard land pacing paxos placement wire"),
    layer("host", Pure, "primitives world pacing paxos placement wire shard"),
    layer("client-proto", Pure, "world actions intershard pacing paxos placement wire"),
    layer("consistency-audit", Pure, "paxos placement wire"),
    layer("checker", Pure, "world paxos placement wire"),
    layer("hot-paths", Pure, "world land paxos placement wire"),
    layer("lab", Pure, "paxos placement"),
    layer("storage", Io, "primitives paxos placement"),
    layer("pool", Io, "host"),
    layer("archive", Deterministic, "world actions land paxos placement wire shard host storage"),
    layer("history", Deterministic, "world land paxos placement wire archive"),
    layer("test-ports", Io, "paxos"),
    layer("transport", Io, "primitives paxos placement test-ports"),
    layer("auth", Io, "primitives paxos placement transport"),
    layer("client", Io, "world actions pacing paxos placement wire client-proto transport auth test-ports"),
    layer(
        "icefarm-client",
        Io,
        "world actions intershard land paxos placement wire client-proto transport auth client",
    ),
    layer("names", Deterministic, "world actions wire client-proto"),
    layer("gateway-proto", Deterministic, "world actions wire client-proto names"),
    layer("api-json", Io, "world actions paxos placement wire client"),
    layer("outbound", Io, "world transport"),
    layer("history-postgres", Io, "world land paxos placement wire storage archive history outbound"),
    layer("shares", Io, "world"),
    layer("memory-guard", Io, "wire auth shares"),
    layer("settings", Io, "world actions paxos placement wire transport auth outbound memory-guard"),
    layer("oidc", Io, "outbound settings api-json"),
    layer("live-views", Io, "world pacing paxos placement wire shares client api-json"),
    layer(
        "gateway",
        Io,
        "world actions pacing paxos placement wire transport auth consistency-audit client api-json names gateway-proto outbound shares settings oidc live-views test-ports",
    ),
    layer(
        "node",
        Io,
        "world actions land paxos placement wire shard host storage pool transport auth client api-json gateway shares memory-guard settings",
    ),
    layer("archive-io", Io, "world paxos wire client archive outbound"),
    layer(
        "history-server",
        Io,
        "world paxos placement wire storage client api-json archive archive-io history history-postgres pool outbound memory-guard",
    ),
    layer(
        "icefarm-cli",
        Io,
        "world actions land paxos placement wire host transport auth gateway node storage client api-json names lab archive archive-io history history-postgres history-server outbound memory-guard settings",
    ),
    layer("icefarm", Io, "icefarm-cli"),
    layer(
        "sim",
        Deterministic,
        "primitives world actions intershard land paxos placement wire shard host client-proto consistency-audit checker storage pool archive history names gateway-proto",
    ),
    layer("formats", Deterministic, "primitives world actions intershard land paxos placement wire shard"),
    layer(
        "fuzz",
        Io,
        "primitives world actions land paxos placement wire shard storage archive transport auth api-json settings gateway node",
    ),
    layer("harness", Io, "paxos test-ports"),
    layer("generator", Io, "harness world paxos placement wire checker storage transport client api-json"),
    layer(
        "icefarm-load",
        Io,
        "generator harness world pacing paxos placement wire shard host checker hot-paths storage pool transport auth client-proto client settings node",
    ),
    layer(
        "cluster-tests",
        Io,
        "world actions land paxos placement wire checker storage archive history history-postgres transport auth client-proto client icefarm-client names harness",
    ),
    layer("xtask", Io, ""),
];

/// The external crates that a pure crate may use directly. Adding one is a decision: it must be deterministic and read nothing from
/// outside.
const PURE_EXTERNALS: [&str; 17] = [
    "base64",
    "bytes",
    "futures-util",
    "hashbrown",
    "rand_core",
    "rand_xoshiro",
    "rmp-serde",
    "serde",
    "serde_bytes",
    "serde_json",
    "sha2",
    "slab",
    "smallvec",
    "thiserror",
    "toml",
    "unicode-normalization",
    "xxhash-rust",
];

/// The crates that may not be linked into a pure crate, at any depth, with what each would bring in.
const IMPURE: [(&str, &str); 17] = [
    ("ahash", "maps of random order"),
    ("async-std", "a runtime"),
    ("chrono", "the clock"),
    ("dashmap", "maps shared between threads"),
    ("getrandom", "the system's randomness"),
    ("hyper", "the network"),
    ("mio", "the network"),
    ("quinn", "the network"),
    ("quinn-proto", "the network"),
    ("rand", "the system's randomness"),
    ("rayon", "threads"),
    ("redb", "files"),
    ("ring", "the system's randomness"),
    ("rustls", "the system's randomness"),
    ("socket2", "the network"),
    ("time", "the clock"),
    ("tokio", "a runtime"),
];

/// The crates that the simulator may not link: with them it would no longer be a single thread that depends only on its seed.
const NONDETERMINISTIC: [&str; 6] = ["getrandom", "mio", "quinn", "rand", "rayon", "tokio"];

/// The crates that may not be in the build at all.
const BANNED: [(&str, &str); 3] = [
    ("aws-lc-rs", "a second TLS provider beside ring makes rustls panic at run time"),
    ("aws-lc-sys", "a second TLS provider beside ring makes rustls panic at run time"),
    ("openssl-sys", "we verify certificates with rustls alone"),
];

/// The clippy configuration that every pure crate links to, relative to the crate.
const PURE_LINTS: &str = "../../pure-clippy.toml";

/// The folders of `crates/`, from the lowest layer up. Crates outside them, such as `icefarm`, are above all.
const FOLDERS: [&str; 5] = ["model", "engine", "io", "services", "tools"];

fn height(member: &Member) -> usize {
    FOLDERS.iter().position(|folder| member.folder.split('/').nth(1) == Some(folder)).unwrap_or(FOLDERS.len())
}

/// The row of a crate.
pub fn of(name: &str) -> Option<&'static Layer> {
    LAYERS.iter().find(|layer| layer.name == name)
}

pub fn check(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for member in &tree.members {
        let manifest = format!("{}/Cargo.toml", member.folder);
        let mut error = |problem: String| findings.push(Finding::error(manifest.as_str(), 0, problem));
        let Some(layer) = of(&member.name) else {
            error(format!("'{}' has no layer: give it one in crates/tools/xtask/src/tidy/layers.rs", member.name));
            continue;
        };
        for sibling in member.siblings.iter().filter(|sibling| !layer.imports.split(' ').any(|name| name == *sibling)) {
            error(format!(
                "{} must not import {sibling} (see LAYERS in crates/tools/xtask/src/tidy/layers.rs)",
                member.name
            ));
        }
        for import in tree.members.iter().filter(|it| member.siblings.contains(&it.name) && height(it) > height(member))
        {
            error(format!("{} imports {}, which is in a higher layer", member.name, import.folder));
        }
        if layer.kind == Pure {
            if member.lint_link.as_deref() != Some(PURE_LINTS) {
                error(format!("{} is pure and needs the lints for that: ln -s {PURE_LINTS} clippy.toml", member.name));
            }
            for external in member.externals.iter().filter(|name| !PURE_EXTERNALS.contains(&name.as_str())) {
                error(format!("{} is pure and must not be built on {external}", member.name));
            }
            for (name, brings) in IMPURE.iter().filter(|(name, _)| member.reaches.contains(*name)) {
                error(format!("{} is pure, but {name} is linked into it, which brings {brings}", member.name));
            }
        }
        if layer.kind == Deterministic {
            for name in NONDETERMINISTIC.iter().filter(|name| member.reaches.contains(**name)) {
                error(format!("{} is one thread under one seed, but {name} is linked into it", member.name));
            }
        }
    }
    let asked = |feature: &String| tree.members.iter().any(|member| member.features.contains(feature));
    for member in &tree.members {
        for feature in member.test_features.iter().filter(|feature| !asked(feature)) {
            let problem = format!(
                "only tests of {} ask for {feature}: programs would be built twice, and tested differently from how they run",
                member.name
            );
            findings.push(Finding::error(format!("{}/Cargo.toml", member.folder), 0, problem));
        }
    }
    let banned = BANNED.iter().filter(|(name, _)| tree.packages.contains(*name));
    findings
        .extend(banned.map(|(name, why)| Finding::error("Cargo.lock", 0, format!("{name} is in the build: {why}"))));
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tree(name: &str, change: impl FnOnce(&mut Member)) -> Tree {
        let mut member = Member { name: name.to_owned(), folder: format!("crates/{name}"), ..Member::default() };
        member.lint_link = Some(PURE_LINTS.to_owned());
        change(&mut member);
        Tree { members: vec![member], ..Tree::default() }
    }

    fn problems(tree: &Tree) -> Vec<String> {
        check(tree).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn every_row_imports_only_rows_above_it() {
        for (at, layer) in LAYERS.iter().enumerate() {
            for known in layer.imports.split_whitespace() {
                assert!(LAYERS[..at].iter().any(|above| above.name == known), "{} imports {known}", layer.name);
            }
        }
    }

    #[test]
    fn a_pure_crate_imports_only_pure_crates() {
        for layer in LAYERS.iter().filter(|layer| layer.kind == Pure) {
            for known in layer.imports.split_whitespace() {
                assert!(of(known).is_some_and(|known| known.kind == Pure), "{} imports {known}", layer.name);
            }
        }
    }

    #[test]
    fn a_lower_layer_that_imports_a_higher_one_is_found() {
        let found = problems(&tree("paxos", |member| _ = member.siblings.insert("world".to_owned())));
        assert!(found.len() == 1 && found[0].contains("paxos must not import world"), "{found:?}");
        let found = problems(&tree("client-proto", |member| _ = member.siblings.insert("host".to_owned())));
        assert!(found.len() == 1 && found[0].contains("client-proto must not import host"), "{found:?}");
        assert!(problems(&tree("host", |member| _ = member.siblings.insert("shard".to_owned()))).is_empty());
    }

    #[test]
    fn a_pure_crate_on_a_runtime_is_found_however_deep_the_runtime_sits() {
        let found = problems(&tree("shard", |member| _ = member.reaches.insert("tokio".to_owned())));
        assert!(found.len() == 1 && found[0].contains("brings a runtime"), "{found:?}");
        assert!(problems(&tree("node", |member| _ = member.reaches.insert("tokio".to_owned()))).is_empty());
    }

    #[test]
    fn a_pure_crate_on_an_unapproved_dependency_is_found() {
        let found = problems(&tree("world", |member| _ = member.externals.insert("rand".to_owned())));
        assert!(found.len() == 1 && found[0].contains("must not be built on rand"), "{found:?}");
    }

    #[test]
    fn a_pure_crate_without_the_lint_file_is_found() {
        for link in [None, Some("../other.toml".to_owned())] {
            let found = problems(&tree("paxos", |member| member.lint_link = link));
            assert!(found.len() == 1 && found[0].contains("clippy.toml"), "{found:?}");
        }
    }

    #[test]
    fn a_feature_for_tests_alone_is_found() {
        let testing = |member: &mut Member| _ = member.test_features.insert("tokio/test-util".to_owned());
        let found = problems(&tree("gateway", testing));
        assert!(found.len() == 1 && found[0].contains("tokio/test-util: programs would be built twice"), "{found:?}");
        let both = |member: &mut Member| {
            testing(member);
            member.features.insert("tokio/test-util".to_owned());
        };
        assert_eq!(problems(&tree("gateway", both)), [""; 0]);
    }

    #[test]
    fn a_simulator_with_threads_of_its_own_is_found() {
        let found = problems(&tree("sim", |member| _ = member.reaches.insert("rayon".to_owned())));
        assert!(found.len() == 1 && found[0].contains("rayon"), "{found:?}");
    }

    #[test]
    fn a_crate_without_a_layer_is_found() {
        let found = problems(&tree("helpers", |_| {}));
        assert!(found.len() == 1 && found[0].contains("has no layer"), "{found:?}");
    }

    #[test]
    fn a_second_tls_provider_is_found() {
        let tree = Tree { packages: ["aws-lc-sys".to_owned()].into(), ..Tree::default() };
        let found = problems(&tree);
        assert!(found.len() == 1 && found[0].starts_with("Cargo.lock: aws-lc-sys"), "{found:?}");
    }
}
