//! The archive has the world.

use crate::run::{Drill, Moment, Owners};
use cluster_tests::{LONG, until};
use std::time::{Instant, SystemTime};

impl Drill {
    /// Once the nodes report a backup of the paused world, that backup must restore at the first attempt.
    pub fn check_backup(&mut self, owners: &Owners) {
        let paused = Instant::now();
        until("a fresh backup is reported", LONG, || {
            // The reported age lacks the report's own transit time.
            let waited = paused.elapsed().as_secs_f64() - 0.25;
            let metrics = self.get_text("/metrics")?;
            let age = metrics.lines().find_map(|line| line.strip_prefix("icefarm_backup_age_seconds ")?.parse().ok());
            age.filter(|age: &f64| *age < waited).ok_or_else(|| format!("its age is {age:?} s"))
        });

        let verified = self.site.cli().words("admin backup verify archive --json").expect(0).last_json();
        assert_eq!(verified["world"]["fields"], owners.len(), "the fresh backup is of another world");
        let snapshot = self.players.lock().model.snapshot();
        let (stored_origin, arrangements) = (self.stored_origin, self.arrangements.clone());
        self.moments.push(Moment { time: SystemTime::now(), snapshot, stored_origin, arrangements });
    }
}
