//! `bench-fanout`: one standalone gateway beside servers that are made for fan-out, with the same sockets, groups and payloads.
//!
//! | module | what it holds |
//! |---|---|
//! | `args` | the command line |
//! | `measure` | one run of one contestant |
//! | `peers` | starts nats-server and nginx, and publishes to them |
//! | `audience` | the viewers' sockets, and what they receive; `bench-viewers` uses it too |
//! | `land` | the watched land and its changes; `bench-viewers` uses it too |
//! | `nats` | the NATS client protocol |
//! | `report` | medians and ratios |

mod args;
pub(super) mod audience;
pub(super) mod land;
mod measure;
mod nats;
mod peers;
mod report;

pub use args::{Contestant, FanoutArgs};

use generator::Failure;
use std::collections::BTreeMap;

/// Measures the contestants in turn, and prints the result.
pub async fn bench(args: &FanoutArgs) -> Result<(), Failure> {
    let mut order = args.only.clone();
    order.sort_unstable();
    order.dedup();

    let mut runs = BTreeMap::<_, Vec<_>>::new();
    for round in 1..=args.rounds {
        for contestant in &order {
            eprintln!("fanout, round {round}: {contestant}");
            let run = measure::run(args, *contestant, round).await?;
            runs.entry(*contestant).or_default().push(run);
        }
        order.rotate_left(1);
    }

    report::print(args, runs)
}
