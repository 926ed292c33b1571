//! One timer runs throughout the drill. Each firing counts up in a document, and sets the timer again with the new count.

use crate::game_server::SLEEPER;
use crate::run::Drill;
use client::{Error, Profile, ReadOptions};
use cluster_tests::{LONG, Operator, must, until};
use world::document::Reader;
use world::timer::Schedule;
use world::{Change, Json, PlayerName, TimerEdit, counters};

impl Drill {
    /// Requires that the timer fires, and that no firing was lost or doubled. It is set as soon as the cluster's level allows that.
    pub(super) fn check_timers(&mut self) {
        if std::mem::take(&mut self.is_restored) {
            self.release_timers();
        }

        let operator = Operator::connect(must(Profile::load(&self.site.cluster().profile_file())));
        let (client, sleeper) = (operator.client(), must(SLEEPER.parse::<PlayerName>()));
        let (service, name) = (client.service(), must(SLEEPER.parse::<world::TimerName>()));
        let count = || async {
            let read = client.document(sleeper, must("pack".parse()), Reader::Service, ReadOptions::strong()).await?;
            Ok::<_, Error>(read.document.and_then(|it| it.value).map_or(0, |value| counters::count(&value, "n")))
        };

        let mut first = None;
        until("the timer fires", LONG, || {
            let attempt = async {
                let (before, timers, after) = (count().await?, service.timers(sleeper).await?, count().await?);
                let Some(timer) = timers.first() else {
                    assert_eq!(after, 0, "the timer is lost");
                    let mut change = Change::default();
                    change.timers.push(TimerEdit::set(name.clone(), Schedule::In(0), must(Json::parse("0"))));
                    return service.change(sleeper, change, SLEEPER).await.map(|_| false);
                };

                let firings: i64 = must(timer.arguments.as_str().parse());
                assert!((before..=after).contains(&firings), "{firings} firings have counted to {before}..={after}");
                // After an outage of the game server, the pause may be minutes long.
                if timer.attempts > 2 {
                    service.fire_timer(sleeper, name.clone()).await?;
                }
                Ok(firings > *first.get_or_insert(firings))
            };
            match operator.run(attempt) {
                // The cluster is below feature level 7.
                Ok(true) | Err(Error::Invalid { .. }) => Ok(()),
                Ok(false) => Err("it has not fired again".to_owned()),
                Err(error) => Err(error.to_string()),
            }
        });
    }

    /// A restore holds the timer, if the archive has it.
    fn release_timers(&self) {
        let warnings = until("the vitals are read", LONG, || self.get("/v1/cluster/vitals")).to_string();
        let timers = self.get(&format!("/v1/players/{SLEEPER}/timers"));
        if timers.is_ok_and(|list| list["timers"][0].is_object()) {
            assert!(warnings.contains("timers_held"), "{warnings}");
            let _ = self.site.cli().words("timer release").expect(0);
        }
    }
}
