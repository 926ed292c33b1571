//! A cluster that operators can leave alone.
//!
//! | module | what it tests |
//! |---|---|
//! | `settings` | the stored settings, and what status says of settings that are not in force |
//! | `restarts` | `ok-to-stop`, and rolling restarts that succeed, fail and are called off |
//! | `commands` | a rolling restart's command that prompts, or hangs |
//! | `drains` | procedures leave the drains and pins of operators as they are |
//! | `rolling` | a rolling restart whose command leaves the work to the test |
//! | `balancing` | heat, pins, and the pause of balancing |

mod balancing;
mod commands;
pub mod drains;
pub mod restarts;
pub mod rolling;
mod settings;

use cluster_tests::{Api, Cluster, LONG, N1, until};
use serde_json::Value;

/// The API of the first node, with the operator's token.
fn operator_api(cluster: &Cluster) -> Api {
    Api { token: Some(cluster.profile().token.to_hex()), ..Api::of(cluster, N1) }
}

/// Waits until `admin status --json` has this value there.
#[track_caller]
fn await_status(cluster: &Cluster, pointer: &str, wanted: &Value) {
    until(&format!("{pointer} is {wanted}"), LONG, || {
        let status = cluster.cli().words("admin status --json").json();
        if status.pointer(pointer) == Some(wanted) { Ok(()) } else { Err(status.to_string()) }
    });
}
