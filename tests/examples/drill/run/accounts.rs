//! Logins, links and deletions that race each other while a node crashes. Guests own no land, so the model of the world ignores them.

use super::Drill;
use super::checks::list;
use crate::players::post;
use cluster_tests::{LONG, must, until};
use serde_json::{Value, json};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::mpsc;
use std::thread;

/// The identities whose first logins race in one procedure, and the logins of each.
const IDENTITIES: usize = 8;
const RACERS: usize = 3;
/// With those of the guest, they stay below an account's limit.
const MAX_THIEVES: usize = 12;

/// The accounts that logins have made. A restore may have lost any of them.
#[derive(Debug, Default)]
pub struct Guests {
    /// Each name with its external ids.
    accounts: Vec<(String, Vec<String>)>,
    /// The external ids that were unlinked or banned. They must never enter again.
    barred: Vec<String>,
    numbers: u32,
}

/// A studio's server.
struct Studio {
    gateways: Vec<String>,
    token: String,
}

impl Studio {
    /// The answer at one gateway, unless the request has failed.
    fn try_login(&self, nth: usize, body: &Value) -> Result<(u16, Value), String> {
        let reply = post(&self.gateways[nth % self.gateways.len()], "/v1/logins", Some(&self.token), body)?;
        if reply.status >= 500 { Err(reply.body) } else { Ok((reply.status, must(serde_json::from_str(&reply.body)))) }
    }

    fn login(&self, body: &Value) -> (u16, Value) {
        until("a login is answered", LONG, || self.try_login(0, body))
    }

    /// The successful answers to overlapping first logins, each with another name.
    fn race(&self, external_id: &str, names: &[String]) -> Vec<Value> {
        thread::scope(|scope| {
            let body = |name| json!({ "external_id": external_id, "name": name });
            let start = |(nth, name)| scope.spawn(move || self.try_login(nth, &body(name)));
            let racers: Vec<_> = names.iter().enumerate().map(start).collect();

            let answers = racers.into_iter().filter_map(|racer| racer.join().expect("no racer panics").ok());
            answers.inspect(|(status, body)| assert_eq!(*status, 200, "{body}")).map(|(_, body)| body).collect()
        })
    }

    /// Links further identities, each with the token of the one before, until it is stopped. Returns the ids that it tried, and the tokens.
    fn entrench(&self, first: &str, prefix: &str, thief: &Thief) -> (Vec<String>, Vec<Value>) {
        let mut ids = vec![first.to_owned()];
        let mut tokens = Vec::new();
        for nth in (0..).take_while(|_| !thief.is_stopped.load(Ordering::Relaxed)) {
            let Ok((200, issued)) = self.try_login(nth, &json!({ "external_id": ids[nth % ids.len()] })) else {
                continue;
            };
            if ids.len() < MAX_THIEVES && nth % 3 == 0 {
                ids.push(format!("{prefix}/{nth}"));
                let linked = self.try_login(nth, &json!({ "external_id": ids.last(), "link": issued["token"] }));
                tokens.extend(
                    linked.ok().filter(|(status, _)| *status == 200).map(|(_, issued)| issued["token"].clone()),
                );
            }
            tokens.push(issued["token"].clone());
            thief.logins.fetch_add(1, Ordering::Relaxed);
        }
        (ids, tokens)
    }
}

impl Drill {
    pub(super) fn has_guest(&self) -> bool {
        !self.guests.accounts.is_empty()
    }

    fn studio(&self) -> Studio {
        Studio { gateways: self.site.gateways(), token: self.site.operator_token() }
    }

    pub(super) fn new_id(&mut self) -> String {
        self.guests.numbers += 1;
        format!("guest{}", self.guests.numbers)
    }

    /// Crashes a node, unless a shard would lose its quorum.
    pub(super) fn disturb(&mut self) {
        if self.site.damaged().is_none() {
            let node = *self.dice.pick(self.site.running());
            self.log(&format!("    {node} crashes"));
            self.site.crash(node);
        }
    }

    /// However overlapping first logins end, their identity has at most one account, and the other names stay free.
    pub(super) fn race_first_logins(&mut self) {
        let studio = self.studio();
        let ids = [(); IDENTITIES].map(|()| self.new_id());
        let names = |id: &str| (0..RACERS).map(|nth| format!("{id}no{nth}")).collect::<Vec<_>>();
        let (raced, races) = mpsc::channel();
        let crashes_after = self.dice.pick(1..IDENTITIES);
        let race = |id: &String| {
            let answers = studio.race(id, &names(id));
            must(raced.send(()));
            answers
        };
        let answers = thread::scope(|scope| {
            let racing = scope.spawn(|| ids.each_ref().map(race));
            (0..crashes_after).for_each(|_| must(races.recv_timeout(LONG)));
            self.disturb();
            racing.join().expect("every answer is valid")
        });

        for (id, answers) in ids.into_iter().zip(answers) {
            let (status, last) = studio.login(&json!({ "external_id": id, "name": names(&id)[0] }));
            assert_eq!(status, 200, "{last}");
            let name = &last["player"]["name"];
            let all = || answers.iter().chain([&last]);
            assert!(all().all(|it| it["player"]["name"] == *name), "{id} has two accounts: {answers:?}, {last}");
            assert!(all().filter(|it| it["new"] == true).count() <= 1, "{id} is new twice: {answers:?}, {last}");

            // A lookalike shows that the name is not even reserved.
            for other in names(&id).into_iter().filter(|other| other != name) {
                let (status, body) = studio.login(&json!({ "external_id": other, "name": other.to_uppercase() }));
                assert_eq!(status, 200, "the name {other} is lost: {body}");
            }

            let second = format!("{id}/second");
            assert_eq!(studio.login(&json!({ "external_id": second, "link": last["token"] })).0, 200);
            self.guests.accounts.push((name.as_str().expect("a name").to_owned(), vec![id, second]));
        }
    }

    /// Runs `admin player VERB` for a guest, while a thief links identities. Returns the name, all identities, and the thief's tokens.
    fn moderate_guest(&mut self, verbs: &[&str]) -> Option<(String, Vec<String>, Vec<Value>)> {
        let (name, mut ids) = self.guests.accounts.pop()?;
        let studio = self.studio();
        let prefix = self.new_id();
        let thief = Thief::default();
        if studio.login(&json!({ "external_id": ids[0] })).0 != 200 {
            self.log("    a restore has lost the guest");
            return None;
        }

        let (linked, tokens) = thread::scope(|scope| {
            let stealing = scope.spawn(|| studio.entrench(&ids[0], &prefix, &thief));
            let stop = Stop(&thief);
            until("the thief is at work", LONG, || match thief.logins.load(Ordering::Relaxed) {
                0 => Err("no login has succeeded".to_owned()),
                _ => Ok(()),
            });

            for verb in verbs {
                self.run_interrupted(&format!("admin player {verb} {name}"));
            }
            self.disturb();
            drop(stop);
            stealing.join().expect("the thief does not panic")
        });
        ids.extend(linked);
        Some((name, ids, tokens))
    }

    /// After `unlink`, no login and no token works, whatever the thief was doing at that moment.
    pub(super) fn unlink_thief(&mut self) {
        let Some((name, ids, tokens)) = self.moderate_guest(&["unlink"]) else { return };
        self.guests.barred.extend(ids);
        self.check_barred_logins();

        until("the account is clean", LONG, || {
            for token in tokens.iter().rev().take(20) {
                let reply = post(&self.site.gateways()[0], "/v1/players", token.as_str(), &json!({ "name": name }))?;
                assert!(reply.status != 201, "a token of {name} has survived");
            }
            let account = self.get(&format!("/v1/players/{name}/account"))?;
            list(&account["player"]["logins"]).next().map_or(Ok(()), |_| Err(account.to_string()))
        });
    }

    /// A deletion ends, and frees the account's identities unless it was banned.
    pub(super) fn delete_guest(&mut self) {
        let is_banned = self.dice.one_in(2);
        let verbs = &["ban", "delete --detach"][usize::from(!is_banned)..];
        let Some((name, ids, _)) = self.moderate_guest(verbs) else { return };
        until("the deletion ends", LONG, || match self.get(&format!("/v1/players/{name}/account"))? {
            account if account["player"]["status"] == "deleted" && account["player"]["logins"] == json!([]) => Ok(()),
            account => Err(account.to_string()),
        });

        // The guest's own identities were certainly linked. The thief's may not have been.
        let studio = self.studio();
        for (nth, id) in ids.iter().enumerate() {
            let (status, body) = studio.login(&json!({ "external_id": id }));
            let valid = if !is_banned {
                [404, 404]
            } else if nth < 2 {
                [403, 403]
            } else {
                [403, 404]
            };
            assert!(valid.contains(&status), "{id} of {name}: {body}");
        }
        self.guests.barred.extend(ids.into_iter().filter(|_| is_banned));
    }

    pub(super) fn check_barred_logins(&self) {
        let studio = self.studio();
        for id in &self.guests.barred {
            let (status, body) = studio.login(&json!({ "external_id": id }));
            assert!(matches!(status, 403 | 404), "{id} gets {status} for {}", body["player"]);
        }
    }
}

/// What a thief's thread shares with the operator's.
#[derive(Default)]
struct Thief {
    logins: AtomicUsize,
    is_stopped: AtomicBool,
}

/// Stops the thief, even if the operator panics.
struct Stop<'a>(&'a Thief);

impl Drop for Stop<'_> {
    fn drop(&mut self) {
        self.0.is_stopped.store(true, Ordering::Relaxed);
    }
}
