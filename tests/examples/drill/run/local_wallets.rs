//! Registrations and first logins with tagged names, which are repeated in every region while a node crashes or a region is cut off.

use super::Drill;
use super::checks::Cause;
use crate::topology::Topology;
use client::{Profile, ReadOptions};
use cluster_tests::{LONG, Operator, http, must, until};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::mpsc;
use std::thread;
use tokio::task::JoinSet;

const NEWCOMERS: usize = 8;
/// The overlapping attempts of each.
const RACERS: usize = 3;

/// A studio's server. The drill's registration is closed, so it asks for the tags.
struct Studio {
    gateways: Vec<String>,
    regions: Vec<&'static str>,
    token: String,
}

struct Newcomer {
    /// The name without its tag. It is also the key, or the external id.
    base: String,
    has_login: bool,
}

impl Studio {
    /// The name that the `nth` attempt gets, unless it fails. Attempts take turns at the gateways and the regions.
    fn enter(&self, Newcomer { base, has_login }: &Newcomer, nth: usize) -> Result<String, String> {
        let mut body = json!({ "name": base, "wallet_region": self.regions[nth % self.regions.len()] });
        if *has_login {
            body["external_id"] = json!(base);
        }
        let line = if *has_login { "POST /v1/logins" } else { "POST /v1/players" };
        let headers = [("Authorization", &*format!("Bearer {}", self.token)), ("Idempotency-Key", base)];

        let reply = http::ask(&self.gateways[nth % self.gateways.len()], line, &headers, Some(&body.to_string()))?;
        if reply.status >= 500 {
            return Err(reply.body);
        }
        let issued: Value = reply.expect(if *has_login { 200 } else { 201 });
        Ok(issued["player"]["name"].as_str().expect("a name").to_owned())
    }
}

impl Drill {
    /// However the attempts end, each newcomer has one account.
    pub(super) fn repeat_registrations(&mut self) {
        let regions: BTreeSet<_> = self.site.running().iter().map(|node| self.site.place(*node).region).collect();
        let studio = Studio {
            gateways: self.site.gateways(),
            regions: Vec::from_iter(regions),
            token: self.site.operator_token(),
        };
        let newcomers: Vec<_> =
            (0..NEWCOMERS).map(|nth| Newcomer { base: self.new_id(), has_login: nth % 2 == 0 }).collect();

        let (ended, ends) = mpsc::channel();
        let mut names: BTreeSet<String> = thread::scope(|scope| {
            let attempt = |nth: usize| {
                let (studio, newcomer, ended) = (&studio, &newcomers[nth / RACERS], &ended);
                scope.spawn(move || {
                    let name = studio.enter(newcomer, nth);
                    must(ended.send(()));
                    name
                })
            };
            let attempts: Vec<_> = (0..NEWCOMERS * RACERS).map(attempt).collect();
            (0..self.dice.below(4)).for_each(|_| must(ends.recv_timeout(LONG)));
            self.interrupt_registrations();
            attempts.into_iter().flat_map(|attempt| attempt.join().expect("every answer is valid")).collect()
        });

        for newcomer in &newcomers {
            names.extend((0..RACERS).map(|nth| until("a repeat is answered", LONG, || studio.enter(newcomer, nth))));
        }
        assert_eq!(names.len(), NEWCOMERS, "a newcomer was told two names: {names:?}");
        self.check_accounts_of(&newcomers, &names);
    }

    fn interrupt_registrations(&mut self) {
        if self.site.topology() != Topology::Regions || self.site.damaged().is_some() || self.dice.one_in(2) {
            return self.disturb();
        }

        let region = self.dice.pick(self.site.topology().regions());
        self.run(&format!("wan cut {region}"));
        self.await_reported(Cause::Warning("partition"));
        self.run("wan heal");
        self.await_cleared(Cause::Warning("partition"));
    }

    /// A failed attempt may have made an account that no answer names, so this reads the wallet of every short tag.
    fn check_accounts_of(&self, newcomers: &[Newcomer], answered: &BTreeSet<String>) {
        let sdk = Operator::connect(must(Profile::load(&self.site.cluster().profile_file())));
        let all: Vec<String> =
            newcomers.iter().flat_map(|it| (1_000..10_000).map(|tag| format!("{}.{tag}", it.base))).collect();

        let mut found = BTreeSet::new();
        for names in all.chunks(2_000) {
            let read = |name: &String| {
                let player = must(sdk.client().player(name));
                async move { player.wallet(ReadOptions::strong()).await.map_err(|error| error.to_string()) }
            };
            let wallets: Vec<_> = until("the wallets are read", LONG, || {
                sdk.run(async { names.iter().map(read).collect::<JoinSet<_>>().join_all().await }).into_iter().collect()
            });
            found.extend(wallets.into_iter().filter_map(|(wallet, _)| Some(wallet?.name.to_string())));
        }
        assert_eq!(&found, answered, "the accounts are not those that were answered");
    }
}
