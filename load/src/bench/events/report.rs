//! The figures of each store, as text and JSON.

use super::catch_up::CatchUp;
use super::delivery::Delivery;
use super::queries::Queries;
use super::store::BytesPerEvent;
use super::takeover::Takeover;
use crate::bench::table::Table;
use generator::{Failure, say};
use serde::Serialize;

#[derive(Debug, Default, Serialize)]
pub struct Report {
    /// Released versions have these keys at the top level.
    #[serde(flatten)]
    pub file: Option<Figures>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub postgres: Option<Figures>,
}

#[derive(Debug, Serialize)]
pub struct Figures {
    pub delivery: Delivery,
    pub queries: Vec<Queries>,
    pub bytes_per_event: BytesPerEvent,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub takeover: Option<Takeover>,
    pub catch_up: Vec<CatchUp>,
}

impl Report {
    pub fn print(&self, json: bool) -> Result<(), Failure> {
        if json {
            say!("{}", serde_json::to_string(self)?);
            return Ok(());
        }

        for (title, figures) in [("in a file", &self.file), ("in PostgreSQL", &self.postgres)] {
            let Some(figures) = figures else { continue };
            say!("{title}");
            figures.print();
        }
        Ok(())
    }
}

impl Figures {
    fn print(&self) {
        let mut table = Table::new([
            "players",
            "top ms",
            "around",
            "player",
            "inbox",
            "area",
            "worst p99",
            "resident MB",
            "feed MB",
        ]);
        for Queries { players, top_ms, around_ms, player_ms, inbox_ms, area_ms, p99_ms, resident_mb, file_mb } in
            &self.queries
        {
            let times = [top_ms, around_ms, player_ms, inbox_ms, area_ms, p99_ms].map(|ms| format!("{ms:.2}"));
            table.row(players, times.into_iter().chain([resident_mb, file_mb].map(|mb| format!("{mb:.0}"))));
        }
        say!("{table}");

        let Delivery { events_per_s, events_per_core_s, p50_ms, p99_ms, service_cores, database_cores, node_cores } =
            self.delivery;
        say!("  {events_per_s:.0} events a second arrive after {p50_ms:.0} ms (p50) and {p99_ms:.0} ms (p99)");
        say!("  the service takes {service_cores:.2} cores, the database {database_cores:.2}, a node {node_cores:.2}");
        say!("  {events_per_core_s:.0} events a second for each core of service and database");

        let BytesPerEvent { feed, checkpoints } = self.bytes_per_event;
        say!("  an event takes {feed:.0} bytes in the feed, and {checkpoints:.0} in the checkpoints");

        for CatchUp { threads, events, events_per_s, events_per_core_s } in &self.catch_up {
            say!(
                "  --threads {threads} replays {events} events at {events_per_s:.0} a second, {events_per_core_s:.0} for each core"
            );
        }
        if let Some(Takeover { lease_s, publishes_s, first_round_s }) = self.takeover {
            say!(
                "  a standby publishes {publishes_s:.1} s after a kill (lease: {lease_s:.1} s, first round: {first_round_s:.1} s)"
            );
        }
    }
}
