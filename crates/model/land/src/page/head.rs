//! The head page, which holds the counters of all parts.

use crate::totals::Totals;
use serde::{Deserialize, Serialize};
use world::{Acorns, ChunkId, Millis};

/// What the head page says.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// Without the totals that follow from other pages.
    pub totals: Totals,
    pub version_floor: u32,
    pub ticks: u64,
    pub latest_entry: Option<LatestEntry>,
    pub report_version: u64,
    pub backfill: Backfill,
    pub payment_floor: u64,
    pub holds_timers: bool,
}

/// How far the backfill has got. The variants are in the order of its progress.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Backfill {
    /// Nothing is reported below feature level 4.
    #[default]
    Disabled,
    /// The chunks after this one remain, or all chunks.
    After(Option<ChunkId>),
    /// Every chunk has been reported.
    Done,
}

/// The time and the number of the latest entry from feature level 4 on. It yields the next id without loading a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LatestEntry {
    pub time: Millis,
    pub number: u32,
}

/// The page of [`PageKey::Head`](crate::PageKey::Head).
#[derive(Deserialize)]
#[serde(rename = "LandHead")]
pub struct Head {
    granted: Acorns,
    received: Acorns,
    harvested: Acorns,
    settled: Acorns,
    /// `spent`, `brought` and `gone`. Omitted while they are zero, so that the first release can read the page.
    #[serde(default)]
    spending: Option<(Acorns, Acorns, Acorns)>,
    /// `surplus`, `missing` and the version floor. Omitted until a recovery, which takes feature level 3.
    #[serde(default)]
    recovery: Option<(Acorns, Acorns, u32)>,
    /// The journal's ticks. Omitted until the first.
    #[serde(default)]
    ticks: Option<u64>,
    /// The highest version of a report to the estate index, and the progress of the backfill. Omitted below feature level 4.
    #[serde(default)]
    reports: Option<(u64, Backfill)>,
    /// Omitted until the journal has had a segment.
    #[serde(default)]
    journal: Option<LatestEntry>,
    /// Omitted until a payable has expired, which takes feature level 5.
    #[serde(default)]
    payment_floor: u64,
    /// Omitted unless a restore holds the timers, which takes feature level 7.
    #[serde(default)]
    holds_timers: bool,
}

primitives::serialize_trailing!(Head as "LandHead" {
    granted, received, harvested, settled; spending, recovery, ticks, reports, journal, payment_floor, holds_timers
});

impl From<Counters> for Head {
    fn from(counters: Counters) -> Self {
        /// Fields are encoded by position, so only trailing ones can be omitted.
        fn unless_omitted<T: Default + PartialEq>(value: T, is_followed: bool) -> Option<T> {
            (is_followed || value != T::default()).then_some(value)
        }

        let Totals { granted, received, harvested, settled, spent, brought, gone, surplus, missing, .. } =
            counters.totals;
        let journal = counters.latest_entry;
        let reports = unless_omitted((counters.report_version, counters.backfill), journal.is_some());
        let ticks = unless_omitted(counters.ticks, reports.is_some());
        let recovery = unless_omitted((surplus, missing, counters.version_floor), ticks.is_some());
        let spending = unless_omitted((spent, brought, gone), recovery.is_some());
        Self {
            granted,
            received,
            harvested,
            settled,
            spending,
            recovery,
            ticks,
            reports,
            journal,
            payment_floor: counters.payment_floor,
            holds_timers: counters.holds_timers,
        }
    }
}

impl From<Head> for Counters {
    fn from(head: Head) -> Self {
        let Head { granted, received, harvested, settled, spending, recovery, ticks, reports, journal, .. } = head;
        let (spent, brought, gone) = spending.unwrap_or_default();
        let (surplus, missing, version_floor) = recovery.unwrap_or_default();
        let (report_version, backfill) = reports.unwrap_or_default();

        let totals = Totals {
            granted,
            received,
            harvested,
            settled,
            spent,
            brought,
            gone,
            surplus,
            missing,
            ..Totals::default()
        };
        Self {
            totals,
            version_floor,
            ticks: ticks.unwrap_or(0),
            latest_entry: journal,
            report_version,
            backfill,
            payment_floor: head.payment_floor,
            holds_timers: head.holds_timers,
        }
    }
}
