//! The last line of a plain `cargo test`, which runs the packages in the order of their names.

fn main() {
    // A run with a filter or with `--list` is not a plain one.
    if std::env::args().len() == 1 {
        println!(
            "A plain `cargo test` leaves to `cargo xtask test`: the large suites (clusters, simulator, Paxos, lab), ignored tests, \
             doctests, lints, the browser and the drill."
        );
    }
}
