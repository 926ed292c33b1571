//! Scripted scenarios in the simulator. Each test injects specific faults, and the oracle checks the run as it does for random seeds.

mod claims;
mod clocks;
mod config_edits;
mod conservation;
mod crashes;
mod delayed_messages;
mod determinism;
mod disks;
mod drains;
mod harness;
mod health;
mod host_api;
mod leases;
mod operator_errors;
mod overload;
mod partitions;
mod reconfiguration;
mod replica_moves;
mod rollbacks;
mod sabotage;
mod snapshots;
mod splits;
mod trades;
mod upgrades;
mod wan;
