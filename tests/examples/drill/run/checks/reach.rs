//! Where a player in each region can play, and whether `admin status` says why not.

use super::Cause;
use crate::copies::{self, Copies};
use crate::dice::Dice;
use crate::model::{Change, Field, Name};
use crate::players::post;
use crate::run::{Drill, SETTLING};
use crate::topology::Region;
use cluster_tests::{LONG, until};
use paxos::NodeId;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// The most fields that a scout looks at. A shard that was split many times may have none of them.
const MAX_SAMPLES: usize = 64;

/// A failure that may keep players from playing.
#[derive(Clone, Debug)]
pub enum Outage {
    /// The region's nodes and gateway reach only each other. The operator reaches everything.
    CutOff(Region),
    NodesDown(Vec<NodeId>),
    GatewayDown(Region),
    GameServerDown,
}

impl Outage {
    fn causes(&self) -> Vec<Cause> {
        match self {
            Self::CutOff(_) => vec![Cause::Warning("partition")],
            Self::NodesDown(nodes) => nodes.iter().copied().map(Cause::NodeDown).collect(),
            Self::GatewayDown(_) => vec![Cause::Warning("gateway_down")],
            Self::GameServerDown => vec![Cause::Warning("game_server_failing")],
        }
    }

    /// Whether a claim at the gateway of one region gets to the running nodes of another.
    fn connects(&self, from: Region, to: Region) -> bool {
        match self {
            Self::CutOff(region) => (from == *region) == (to == *region),
            Self::NodesDown(_) => true,
            Self::GatewayDown(region) => from != *region,
            Self::GameServerDown => false,
        }
    }
}

/// A player who keeps claiming one field in each shard. The shard's log decides a repeated claim too, but the world stays as it is.
pub struct Scout {
    name: Name,
    token: String,
    fields: BTreeMap<u64, Field>,
}

impl Drill {
    /// Checks that a player in each region can play in every shard, and returns that player.
    pub fn scout(&mut self) -> Scout {
        let name = self.players.lock().model.active()[0];
        let scout = Scout { name, token: self.fresh_token(name), fields: self.sample_fields() };
        self.check_reach(&scout, None);
        scout
    }

    /// Players play exactly where the outage leaves them a quorum, and `admin status` names the outage.
    pub fn check_outage(&self, scout: &Scout, outage: &Outage) {
        self.log(&format!("    {outage:?}"));
        self.check_reach(scout, Some(outage));
        for cause in outage.causes() {
            self.await_reported(cause);
        }
    }

    /// A token from before a recovery needs the shard of its wallet, wherever the field is.
    fn fresh_token(&self, name: Name) -> String {
        let old = self.players.lock().model.token(name).to_owned();
        until("a token is renewed", LONG, || {
            let reply = post(&self.site.gateways()[0], "/v1/players", Some(&old), &json!({ "name": name }))?;
            let issued: Value = serde_json::from_str(&reply.body).unwrap_or_default();
            issued["token"].as_str().map(str::to_owned).ok_or(reply.body)
        })
    }

    fn sample_fields(&mut self) -> BTreeMap<u64, Field> {
        // The number of samples depends on timing, and must not shift the seed's later choices.
        let mut dice = Dice::new(self.dice.below(u32::MAX).into());
        let shards = self.shards().len();

        let mut fields = BTreeMap::new();
        for _ in 0..MAX_SAMPLES {
            let x = dice.below(1_000_000);
            let y = dice.below(1_000_000);
            let read = until("a field is read", LONG, || self.get(&format!("/v1/fields/{x}/{y}")));
            if read["field"]["claimable"] == true {
                fields.insert(read["receipt"]["shard"].as_u64().expect("a shard"), (x, y));
            }
            if fields.len() == shards {
                break;
            }
        }
        fields
    }

    fn check_reach(&self, scout: &Scout, outage: Option<&Outage>) {
        for region in self.site.topology().regions() {
            until(&format!("a player in {region} plays wherever a quorum is in reach"), SETTLING, || {
                let shards = outage.map(|_| copies::read(self.site.cli())).transpose()?.unwrap_or_default();
                for (shard, field) in &scout.fields {
                    let copies = shards.get(shard);
                    let can_play =
                        outage.is_none_or(|outage| copies.is_some_and(|it| self.can_play(region, it, outage)));
                    let outcome = self.claim(scout, region, *field);
                    if outcome.is_ok() != can_play {
                        return Err(format!("a claim in shard {shard} ends with {outcome:?}: {copies:?}"));
                    }
                }
                Ok(())
            });
        }
    }

    fn can_play(&self, region: Region, copies: &Copies, outage: &Outage) -> bool {
        let is_in_reach = |node: &NodeId| outage.connects(region, self.site.place(*node).region);
        let reached: BTreeSet<NodeId> = self.site.running().iter().copied().filter(is_in_reach).collect();
        copies.has_quorum_among(&reached)
    }

    /// Succeeds if the field's shard has decided the claim.
    fn claim(&self, scout: &Scout, region: Region, field: Field) -> Result<(), String> {
        let (x, y) = field;
        let gateway = self.site.gateway(region).address();
        let reply = post(&gateway, &format!("/v1/fields/{x}/{y}/claim"), Some(&scout.token), &json!({}));

        let is_decided = reply.as_ref().is_ok_and(|reply| reply.status == 200 || reply.body.contains("already_owned"));
        let model = &mut self.players.lock().model;
        if is_decided && !model.holdings().owners().contains_key(&field) {
            model.record(Change::Claim { field, by: scout.name }, true);
        }
        if is_decided { Ok(()) } else { Err(reply?.body) }
    }
}
