//! An upgrade from the last release, whose services come last.
//!
//! While a service is old, it must keep up, `admin upgrade finalize` must be refused, and both that command and
//! `admin upgrade status` must name the service.

use crate::run::Drill;
use cluster_tests::{Answer, LONG, Signal, until};
use world::FeatureLevel;

/// The processes beside the nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Service {
    Archiver,
    History,
    Gateways,
}

impl Service {
    fn is_named_in(self, answer: &Answer) -> bool {
        let word = match self {
            Self::Archiver => "archiver",
            Self::History => "history",
            Self::Gateways => "gateway",
        };
        answer.stdout.contains(word) || answer.stderr.contains(word)
    }
}

impl Drill {
    /// Takes a site that the last release has founded to the drilled program, and to its feature level.
    pub fn upgrade(&mut self) {
        self.log("upgrade from the last release");
        self.site.set_program(&self.program);
        // Below feature level 7, the end of a killed restart also undoes a drain of leaders that was ordered during its turn.
        self.roll(&[Signal::TERM]);

        // The order varies, so that each service must hold the level alone in some seeds.
        let mut old = vec![Service::Archiver, Service::History, Service::Gateways];
        while !old.is_empty() {
            self.check_level_is_held(&old);
            self.check_data();
            self.site.check_processes();

            let service = self.dice.pick(old.clone());
            self.upgrade_service(service);
            old.retain(|other| *other != service);
        }

        self.finalize_upgrade();
        self.store_settings();
    }

    pub(super) fn finalize_upgrade(&self) {
        // The nodes need a moment to hear of the new processes.
        self.log("    icefarm admin upgrade finalize");
        self.site.cli().retry("admin upgrade finalize");
        assert_eq!(self.feature_level(), u64::from(FeatureLevel::NEWEST.0));
    }

    fn upgrade_service(&mut self, service: Service) {
        self.log(&format!("    {service:?}: upgraded"));
        match service {
            Service::Archiver => {
                self.site.kill_archiver();
                self.site.start_archiver();
            }
            Service::History => {
                self.site.history_mut().kill();
                self.site.history_mut().start();
            }
            Service::Gateways => self.restart_gateways(),
        }
    }

    /// The old processes could not read the next level, so the cluster must not move there, and must say why.
    fn check_level_is_held(&self, old: &[Service]) {
        let naming_all = |answer: Answer| {
            if old.iter().all(|service| service.is_named_in(&answer)) { Ok(()) } else { Err(format!("{answer:?}")) }
        };

        // A node that has just started may cause a refusal for another reason.
        until(&format!("the refusal to finalize names {old:?}"), LONG, || {
            let answer = self.site.cli().words("admin upgrade finalize");
            assert_ne!(answer.status, Some(0), "the upgrade was finalized without {old:?}: {answer:?}");
            naming_all(answer)
        });
        until(&format!("`admin upgrade status` names {old:?}"), LONG, || {
            naming_all(self.site.cli().words("admin upgrade status"))
        });
        assert!(self.feature_level() < FeatureLevel::NEWEST.0.into(), "the level has risen without {old:?}");
    }

    fn feature_level(&self) -> u64 {
        self.run("admin upgrade status --json").json()["level"].as_u64().expect("a level")
    }
}
