//! Fits a server's cost to its runs.

use super::sample::{Sample, Series};

/// The packets that arrive within about this time share a wake-up, with its cold caches and its sync.
const WAKE_UP_S: f64 = 0.001;
const SWEEPS: usize = 20_000;

/// What a node or a gateway has to do.
#[derive(Clone, Copy, Debug)]
pub struct Load {
    /// In a second. Each stands for all else that players do meanwhile.
    pub commands: f64,
    pub sockets: f64,
    /// To and from other servers, in a second.
    pub packets: f64,
}

impl Load {
    pub fn times(self, factor: f64) -> Self {
        Self { commands: factor * self.commands, sockets: factor * self.sockets, packets: factor * self.packets }
    }

    fn terms(self) -> [f64; 4] {
        [self.commands, self.sockets, self.packets, self.packets / (1.0 + self.packets * WAKE_UP_S)]
    }
}

/// The CPU seconds of a command, of a socket's second, of a packet and of a wake-up.
#[derive(Clone, Copy, Debug)]
pub struct Prices(pub [f64; 4]);

impl Prices {
    /// The prices, none negative, with the least squares of the relative errors. It finds them by coordinate descent.
    pub fn fit(runs: impl Iterator<Item = (Load, f64)>) -> Self {
        let rows: Vec<_> =
            runs.filter(|(_, cores)| *cores > 0.0).map(|(load, cores)| load.terms().map(|term| term / cores)).collect();
        let mut prices = Self([0.0; 4]);
        for nth in (0..4).cycle().take(SWEEPS) {
            let gradient: f64 = rows.iter().map(|row| row[nth] * (1.0 - prices.total(*row))).sum();
            let curvature: f64 = rows.iter().map(|row| row[nth].powi(2)).sum();
            if curvature > 0.0 {
                prices.0[nth] = (prices.0[nth] + gradient / curvature).max(0.0);
            }
        }
        prices
    }

    pub fn cores(self, load: Load) -> f64 {
        self.total(load.terms())
    }

    fn total(self, terms: [f64; 4]) -> f64 {
        self.0.iter().zip(terms).map(|(price, term)| price * term).sum()
    }
}

impl Series {
    /// The prices on the threads of this name.
    pub fn prices(&self, threads: &str) -> Prices {
        Prices::fit(self.fitted.iter().chain(&self.others).map(|run| (run.load(), run.cores_of(threads))))
    }

    /// The least-squares line through `figure` in the fitted runs, at this many players.
    pub fn predict(&self, players: f64, figure: impl Fn(&Sample) -> f64) -> f64 {
        let mean = |of: &dyn Fn(&Sample) -> f64| self.fitted.iter().map(of).sum::<f64>() / self.fitted.len() as f64;
        let mean_players = mean(&|it| it.players.into());
        let offset = |sample: &Sample| f64::from(sample.players) - mean_players;

        let slope = mean(&|it| offset(it) * figure(it)) / mean(&|it| offset(it).powi(2));
        (mean(&figure) + slope.max(0.0) * (players - mean_players)).max(0.0)
    }
}

#[test]
fn exact_runs_give_their_prices_back() {
    let prices = Prices([2e-4, 0.0, 1e-5, 5e-5]);
    let loads = [[10.0, 250.0, 100.0], [10.0, 4e3, 900.0], [400.0, 1e4, 300.0], [200.0, 5e3, 4e3], [50.0, 1e3, 2e3]];
    let loads = loads.map(|[commands, sockets, packets]| Load { commands, sockets, packets });

    let fitted = Prices::fit(loads.into_iter().map(|load| (load, prices.cores(load))));
    assert!(fitted.0.iter().zip(prices.0).all(|(fitted, price)| (fitted - price).abs() < 1e-8), "{fitted:?}");
}

#[test]
fn a_line_keeps_its_fixed_cost_and_ignores_the_check() {
    let sample = |players, syncs| Sample { players, syncs, ..Sample::default() };
    let fitted = vec![sample(1, 12.0), sample(2, 14.0), sample(4, 18.0)];
    let check = sample(3, 99.0);
    let series = Series { fitted, others: Vec::new(), check, throttled: Vec::new(), failed: Vec::new() };
    assert!((series.predict(10.0, |it| it.syncs) - 30.0).abs() < 1e-9);
}
