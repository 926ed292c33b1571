//! Copies a feed to another store, with its cursors, scores, ages, retention and consumers.

use crate::epochs::Epochs;
use crate::error::Error;
use crate::feed::Feed;
use crate::store::{self, Commit, Head, Loaded, Rankings, Row, Segment, Store};

impl Feed {
    /// Whether `target` has got all events of this feed. The id does not tell: copies of a feed share it, and may have continued apart.
    pub fn is_exported_to(&self, target: &dyn Store) -> Result<bool, Error> {
        let Loaded { head, epochs, .. } = target.load(false)?;
        let end = self.end();
        Ok(end.position <= head.next && Epochs::new(head.id, epochs).has_issued(end, head.first))
    }

    /// Fills the empty `target`, which is a feed only once this has succeeded. `on_progress` gets the number of events so far.
    pub fn export(&self, target: &dyn Store, on_progress: &dyn Fn(u64)) -> Result<(), Error> {
        let (source, kept, state) = (self.head(), self.kept(), self.read());
        let (mut head, mut last_segment) = (Head { next: kept.start, ..source }, Segment::default());

        store::scan(self.store(), kept, &mut |stored| {
            let rows: Vec<Row> = stored.into_iter().map(|stored| stored.row).collect();
            let segments = last_segment.completed_by(head.next, &rows);
            for row in &rows {
                last_segment.push(head.next, row);
                head.next += 1;
            }

            // The scores follow at the end, so the target need not count these events.
            let rankings = Some(&Rankings::default());
            target.commit(&Commit { rows: &rows, segments: &segments, rankings, ..Commit::of(&head) })?;
            on_progress(head.next - head.first);
            Ok(())
        })?;

        target.save_retention(self.store().retention()?)?;
        for (name, consumer) in self.store().consumers()? {
            target.save_consumer(&name, &consumer)?;
        }
        let (head, marks) = (Head { ranked: head.next, ..head }, Vec::from_iter(state.ages().clone()));
        target.commit(&Commit {
            rankings: Some(state.rankings()),
            epochs: Some(state.epochs().later()),
            marks: &marks,
            ..Commit::of(&head)
        })
    }
}
