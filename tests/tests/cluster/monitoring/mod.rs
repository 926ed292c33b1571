//! The alerts and the dashboard of the release archive. `alert_tests.yml` has the cases for `promtool`, which `extended` runs.

mod extended;

use cluster_tests::must;
use std::fs;
use std::path::{Path, PathBuf};
use wire::processes::ProcessFault;

const ALERTS: &str = "crates/icefarm/package/monitoring/alerts.yml";
const ALERT_TESTS: &str = "tests/tests/cluster/monitoring/alert_tests.yml";

fn in_repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).with_file_name(path)
}

fn read(path: &str) -> String {
    must(fs::read_to_string(in_repository(path)))
}

/// Whether a case expects `alert` to fire, and after that to be silent.
fn fires_and_clears(case: &str, alert: &str) -> bool {
    let is_about_alert = |step: &&str| step.split([' ', ',', '\n']).any(|word| word == alert);
    let mut steps = case.split("eval_time:").skip(1).filter(is_about_alert);
    steps.any(|step| step.contains("exp_labels:")) && steps.any(|step| step.contains("exp_alerts: []"))
}

#[test]
fn every_alert_has_a_case_in_which_it_fires_and_clears() {
    let rules = read(ALERTS);
    let cases = read(ALERT_TESTS);
    let alerts: Vec<&str> = rules.lines().filter_map(|line| line.trim().strip_prefix("- alert: ")).collect();
    assert_eq!(alerts.len(), rules.matches(" expr:").count(), "a rule does not begin with `- alert: `");

    for alert in alerts {
        let is_tested = cases.split("- name:").any(|case| fires_and_clears(case, alert));
        assert!(is_tested, "{ALERT_TESTS} has no case in which {alert} fires and then clears");
    }
}

#[test]
fn every_fault_of_a_process_has_an_alert() {
    let rules = read(ALERTS);
    let selectors = rules.split("icefarm_process_fault{fault=").skip(1);
    let watched: Vec<&str> = selectors.filter_map(|rest| rest.split('"').nth(1)).flat_map(|it| it.split('|')).collect();

    for fault in ProcessFault::ALL {
        // A full disk has a metric of its own, which earlier releases export too.
        let has_own_metric = rules.contains(&format!("icefarm_{} == 1", fault.word()));
        assert!(watched.contains(&fault.word()) || has_own_metric, "no alert watches {}", fault.word());
    }
}
