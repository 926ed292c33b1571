//! Policies as files, by shard, and under review.

use super::*;
use crate::Topology;
use crate::cluster_record::ClusterPolicy;

fn book(text: &str) -> Result<PolicyBook, String> {
    PolicyBook::parse("map.toml", text, 4).map_err(|error| error.to_string())
}

fn followed(text: &str) -> Result<Vec<Option<String>>, String> {
    let levels = book(text)?.read_levels(4);
    Ok([0, 16_384, 49_151, 49_152].map(|bucket| levels.of(Bucket(bucket)).map(|level| level.to_string())).to_vec())
}

#[test]
fn shards_read_as_their_policy_says_and_the_later_one_counts() {
    let policies = "name = 'x'\n[[reads]]\nlevel = 'bounded:500'\n[[reads]]\nshards = [2, 3]\nlevel = 'eventual'\n";
    let of = |level: &str| Some(level.to_owned());
    assert_eq!(followed(policies).unwrap(), [of("bounded:500"), of("eventual"), of("eventual"), of("bounded:500")]);
    assert_eq!(followed("name = 'x'\n").unwrap(), [None, None, None, None]);
}

#[test]
fn shards_are_where_the_file_says_and_the_later_word_counts() {
    let policies = |text: &str| book(text).map(|book| book.policies(4).named);
    let found = policies(
        "[[policies]]\nreplicas = 5\nsurvive = 'region'\n[[policies]]\nshards = [2, 3]\nhome = 'VA'\nfailover = ['OR', 'CA']\nquorum.home = 3\n",
    );
    let usual = Policy { replicas: Some(5), survive: Survive::Region, ..Policy::default() };
    let region = |name: &str| -> RegionName { name.parse().unwrap() };
    let virginia = Policy {
        home: HomePolicy::Region(region("VA")),
        failover: ["OR", "CA"].map(region).to_vec(),
        deciding: QuorumPolicy::Home(3),
        ..usual.clone()
    };
    assert_eq!(found.unwrap().into_values().collect::<Vec<_>>(), [usual.clone(), virginia.clone(), virginia, usual]);
    for (text, says) in [
        ("[[policies]]\nhome = 'New York'\n", "map.toml:2: 'New York' is not a region's name"),
        ("[[policies]]\nreplicas = 4\n", "map.toml:2: replicas = 4: write an odd number"),
        ("[[policies]]\nquorum = { any = 1 }\n", "map.toml:2: write { any = N } or { home = N } with N from 2 to 9"),
        ("[[policies]]\nquorum = 'two'\n", "map.toml:2: unknown variant `two`"),
        ("[[policies]]\nsurvive = 'fire'\n", "map.toml:2: unknown variant `fire`"),
    ] {
        let refused = policies(text).unwrap_err();
        assert!(refused.starts_with(says), "{refused}");
    }
}

#[test]
fn mistakes_are_refused_with_file_line_and_value() {
    for (text, expected) in [
        (
            "[[reads]]\nlevel = 'fresh'\n",
            "map.toml:2: 'fresh' is not a read level: use strong, bounded:MS, session or eventual",
        ),
        (
            "\n[[reads]]\nshards = [3, 5]\nlevel = 'strong'\n",
            "map.toml:3: shards = [3, 5]: write the first and the last shard, from 1 to 4",
        ),
        (
            "[[reads]]\nshards = [0, 2]\nlevel = 'strong'\n",
            "map.toml:2: shards = [0, 2]: write the first and the last shard, from 1 to 4",
        ),
        (
            "[[reads]]\nlevels = 'strong'\n",
            "map.toml:2: unknown field `levels`, expected one of `shards`, `level`, `sla`",
        ),
    ] {
        assert_eq!(followed(text).unwrap_err(), expected);
    }
}

#[test]
fn a_shard_that_was_split_off_follows_the_founding_shard_of_its_buckets() {
    let policies = book("[[policies]]\nshards = [2, 2]\nreplicas = 5\n").unwrap().policies(4);
    let replicas = |first| policies.of(ShardId::split_off(Bucket(first), 0)).replicas;
    assert_eq!([8_192, 24_576, 40_960].map(replicas), [None, Some(5), None]);
}

#[test]
fn a_policy_that_is_shown_can_be_applied_again() {
    let text = "replace_after_s = 60\n\n[[reads]]\nshards = [1, 2]\nlevel = \"bounded:500\"\n\n[[policies]]\nhome = \"VA\"\n\
        failover = [\"OR\", \"CA\"]\nsurvive = \"region\"\nreplicas = 5\nquorum = { any = 2 }\n";
    assert_eq!(ClusterPolicy::parse("policy.toml", text, 4).unwrap().to_string(), text);
    let misspelt = ClusterPolicy::parse("policy.toml", "[[policy]]\nreplicas = 5\n", 4).unwrap_err();
    assert!(misspelt.to_string().starts_with("policy.toml:1: unknown field `policy`"), "{misspelt}");
}

#[test]
fn a_review_names_what_the_cluster_lacks() {
    let regions =
        Topology::from_iter([("A", "1"), ("A", "1"), ("A", "2"), ("B", "")].map(|(region, zone)| crate::Place {
            region,
            zone,
            machine: "",
        }));
    let obstacles = |text| Vec::from_iter(book(text).unwrap().obstacles(&regions, (4, 3))).join("; ");
    assert_eq!(obstacles("[[policies]]\nhome = 'A'\nreplicas = 3\n"), "");
    assert_eq!(obstacles("[[policies]]\nreplicas = 5\n"), "ask for 5 replicas of a shard, and there are 4 nodes");
    assert_eq!(obstacles("[[policies]]\nfailover = ['C']\n"), "name C, and no node is in that region");
    assert!(obstacles("[[policies]]\nsurvive = 'region'\n").ends_with("would hold 2 of a shard's 3 voters"));
    assert!(obstacles("[[policies]]\nsurvive = 'zone'\nhomes = { A = 1, B = 1 }").contains("B has too few zones"));

    let two_zones = "[[policies]]\nsurvive = 'zone'\nhomes = { A = 1, C = 0 }";
    assert_eq!(obstacles(two_zones), "");
    let caveats = book(two_zones).unwrap().caveats(&regions, (4, 3)).join("\n");
    for expected in ["wallets and logins", "A has too few zones", "1 of the nodes name no `zone`", "too few regions"] {
        assert!(caveats.contains(expected), "{caveats}");
    }
}

#[test]
fn shares_are_read_in_every_form_of_a_table_and_shown_again() {
    for homes in ["homes = { VA = 2, IR = 1 }", "homes.VA = 2\nhomes.IR = 1", "[policies.homes]\nVA = 2\nIR = 1"] {
        let shown = book(&format!("[[policies]]\nsurvive = 'zone'\n{homes}")).unwrap().to_string();
        assert_eq!(shown, "\n[[policies]]\nhomes = { IR = 1, VA = 2 }\nsurvive = \"zone\"\n");
    }
    for (homes, expected) in
        [("homes = { VA = 0 }", ":2: homes: give 1 to"), ("homes.VA = 1\nhome = 'VA'", ":3: write either")]
    {
        let error = book(&format!("[[policies]]\n{homes}")).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn differences_are_listed_by_key_and_run_of_shards() {
    let before = book("[[policies]]\nreplicas = 3\n").unwrap();
    let after = book(
        "[[reads]]\nshards = [4, 4]\nlevel = 'eventual'\n[[policies]]\nreplicas = 3\n[[policies]]\nshards = [2, 3]\nreplicas = 5\n",
    );
    let found = before.differences(&after.unwrap(), 4);
    let found: Vec<_> = found.iter().map(|it| (it.what.as_str(), it.before.as_deref(), it.after.as_deref())).collect();
    assert_eq!(
        found,
        [("read level of shard 4", None, Some("\"eventual\"")), ("replicas of shards 2 to 3", Some("3"), Some("5"))]
    );
}

#[test]
fn split_limits_are_off_unless_named_and_zero_lifts_one() {
    let text = "[[policies]]\nshards = [2, 4]\nsplit_above_fields = 1_000_000\nsplit_above_per_s = 500\n\
                [[policies]]\nshards = [4, 4]\nsplit_above_per_s = 0\n";
    let book = book(text).unwrap();
    let limits = |shard| {
        [crate::splits::Load::Fields, crate::splits::Load::Commands]
            .map(|load| book.policies(4).of(ShardId(shard)).split.of(load))
    };
    assert_eq!([1, 2, 4].map(limits), [[None, None], [Some(1_000_000), Some(500)], [Some(1_000_000), None]]);

    assert_eq!(book.since(), FeatureLevel::FOURTH);
    assert_eq!(PolicyBook::parse("shown", &book.to_string(), 4).as_ref(), Ok(&book));
    assert_eq!(PolicyBook::default().differences(&book, 4)[1].what, "split_above_per_s of shards 2 to 3");
}

#[test]
fn only_in_and_reserve_read_back_as_they_were_written_wherever_the_file_has_them() {
    for text in [
        "only_in = {}",
        "only_in = { IR = ['IR', 'FR'], TO = 'anywhere' }\n[[policies]]\nshards = [1, 2]\nhome = 'IR'",
        "[[policies]]\nhomes = { IR = 1, TO = 1 }\nreserve = 2\nonly_in.IR = ['IR']\n[[policies]]\nonly_in.TO = ['TO']",
        "[only_in]\nIR = ['IR']",
    ] {
        let written = ClusterPolicy::parse("policy", text, 4).unwrap().book.unwrap();
        assert_eq!(written.since(), FeatureLevel::SEVENTH);
        assert_eq!(book(&written.to_string()), Ok(written), "{text}");
    }
}

#[test]
fn a_malformed_only_in_or_reserve_is_refused_with_its_line() {
    for (keys, says) in [
        ("only_in.IR = []", "map.toml:2: only_in.IR: write up to 64 regions that include the home"),
        ("only_in.IR = ['FR']", "map.toml:2: only_in.IR: write up to 64 regions that include the home"),
        ("only_in.IR = 'IR'", "map.toml:2: only_in.IR: write up to 64 regions that include the home"),
        ("only_in.IR = ['IR', 'New York']", "map.toml:2: only_in.IR: 'New York' is not a region's name"),
        (
            "only_in.IR = ['IR']\n[[policies]]\nonly_in.IR = 'anywhere'",
            "map.toml:4: only_in.IR: the file names this home twice",
        ),
        ("shards = [1, 2]\nonly_in.IR = ['IR']", "map.toml:2: only_in concerns all shards of a home"),
        ("reserve = 1", "map.toml:2: reserve is a share beside those of `homes`"),
    ] {
        let refused = book(&format!("[[policies]]\n{keys}")).unwrap_err();
        assert!(refused.starts_with(says), "{refused}");
    }
}
