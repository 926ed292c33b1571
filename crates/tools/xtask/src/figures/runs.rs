//! The benchmarks whose results are published. Together they take about two hours on two cores; drop a figure that is not worth its part.

/// One benchmark with its arguments.
pub struct Run {
    /// What the templates call it.
    pub name: &'static str,
    /// The arguments of `cargo xtask`, without `--json`.
    pub arguments: &'static str,
}

impl Run {
    /// The command that a reader can type.
    pub fn command(&self) -> String {
        format!("cargo xtask {}", self.arguments)
    }
}

#[rustfmt::skip]
pub const RUNS: [Run; 23] = [
    Run { name: "three", arguments: "bench crowd --nodes 3 --players 5000" },
    Run { name: "crowd", arguments: "bench crowd --players 5000" },
    Run { name: "shards", arguments: "bench crowd --shards 4096 --against-shards 64" },
    Run { name: "idle", arguments: "bench crowd --idle --players 8000" },
    Run { name: "regions", arguments: "bench regions --at-once" },
    Run { name: "sites", arguments: "bench sites --three-regions" },
    Run { name: "kill", arguments: "bench crowd --nodes 3 --gateways 4 --players 8000 --kill-gateway" },
    Run { name: "stop", arguments: "bench crowd --nodes 3 --gateways 4 --players 8000 --stop-gateway" },
    Run { name: "restart", arguments: "bench crowd --nodes 3 --gateways 2 --players 8000 --seconds 2 --restart-gateways" },
    Run { name: "surge", arguments: "bench crowd --nodes 3 --gateways 1 --players 8000 --surge 9000" },
    Run { name: "fanout", arguments: "bench fanout" },
    Run { name: "gateway", arguments: "bench gateway" },
    Run { name: "scale", arguments: "bench scale --shards 64,4096 --fields 10000,10000000" },
    Run { name: "trades", arguments: "bench trades" },
    Run { name: "calls", arguments: "bench calls" },
    Run { name: "timers", arguments: "bench timers" },
    Run { name: "failover", arguments: "bench failover" },
    Run { name: "nodes", arguments: "bench nodes" },
    Run { name: "backup", arguments: "bench backup --fields 10000000 --rounds 3" },
    Run { name: "events", arguments: "bench events" },
    Run { name: "slas", arguments: "bench slas" },
    Run { name: "race", arguments: "race --works claims,puts,strong-reads --no-floors --no-cores --rounds 3 --seconds 2" },
    Run { name: "slice", arguments: "bench slice" },
];
