//! `icefarm field`, `view` and `player`: the players' reads.

use crate::output::{Failure, map, stdout, text};
use crate::session::{Session, errors};
use api_json::{building_name, character_name, crop_name};
use client::SlaResult;
use std::io::IsTerminal;
use world::{Acorns, FieldId, FieldView, Millis, PlayerName, Rect, RuleBook};

pub async fn field(session: &Session<'_>, field: FieldId) -> Result<(), Failure> {
    let read = session.client.field(field, session.consistency().await).await;
    let read = read.map_err(|error| session.explain_sla_read(&format!("field {field}"), &error))?;
    if session.globals.json {
        return stdout::json(&api_json::FieldAnswer::new(&read, &session.rules()));
    }
    let description = describe(&read.field, &session.rules(), session.client.time());
    let cheers = match read.cheers.of(field) {
        0 => String::new(),
        cheers => format!("  cheered by:   {}\n", text::count(cheers.into(), "player")),
    };
    stdout::text(&format!(
        "{description}{cheers}{}\n{}",
        describe_receipt(&read.receipt),
        describe_rank(read.sla.as_ref())
    ))
}

fn describe(view: &FieldView, rules: &RuleBook, now: Millis) -> String {
    let mut lines = vec![match view.owner {
        Some(owner) => format!("{}: {}, owned by {owner}", view.field, view.terrain),
        None if view.terrain.claimable() => format!("{}: {}, free to claim", view.field, view.terrain),
        None => format!("{}: {}, nobody's", view.field, view.terrain),
    }];
    if let Some(character) = view.character {
        lines.push(format!("  lives there:  {}", character_name(rules, character)));
    }
    if let Some(crop) = view.crop {
        lines.push(format!("  grows there:  {}, ripe {}", crop_name(rules, crop.crop), text::until(crop.ripe, now)));
    }
    if !view.structures.is_empty() {
        lines.push(format!(
            "  stands there: {}",
            text::list(view.structures.iter().map(|id| building_name(rules, *id)))
        ));
    }
    if let Some(price) = view.price {
        lines.push(format!("  for sale at:  {price} acorns"));
        lines.push(format!("  version:      {}", view.version));
    }
    lines.join("\n") + "\n"
}

pub(super) fn describe_receipt(receipt: &wire::Receipt) -> String {
    let wire::Receipt { shard, node, slot, level, bound_ms } = receipt;
    let bound = match bound_ms {
        Some(0) => "nothing newer had been acknowledged when it was asked".to_owned(),
        Some(ms) => format!("at most {ms} ms old"),
        None => "of unknown age".to_owned(),
    };
    format!("  ({level} read of shard {shard} on {node} at slot {slot}: {bound})")
}

/// A line on the rank that a read under an SLA met; empty for other reads.
fn describe_rank(sla: Option<&SlaResult>) -> String {
    let line = |result: &SlaResult| {
        let (nth, ms) = (result.rank?, result.elapsed.as_millis());
        Some(format!("  (rank {nth} of the SLA was met in {ms} ms: {})\n", result.sla.ranks().get(nth - 1)?))
    };
    sla.and_then(line).unwrap_or_default()
}

pub async fn view(session: &Session<'_>, corner: FieldId, (w, h): (u32, u32)) -> Result<(), Failure> {
    let rect = Rect::new(corner, w, h).map_err(Failure::usage)?;
    let read = session.client.view(rect, session.consistency().await).await;
    let read = read.map_err(|error| session.explain_sla_read(&format!("view {corner}"), &error))?;
    if session.globals.json {
        return stdout::json(&api_json::ViewAnswer::new(rect, &read, &session.rules()));
    }
    stdout::text(&(draw_map(session, rect, &read.fields) + &describe_rank(read.sla.as_ref())))
}

pub fn draw_map(session: &Session<'_>, rect: Rect, fields: &[FieldView]) -> String {
    let colour = std::io::stdout().is_terminal() && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty());
    let scene = map::Scene {
        rect,
        fields,
        terrain: session.client.terrain(),
        rules: &session.rules(),
        player: session.player,
        now: session.client.time(),
    };
    map::draw(&scene, colour)
}

pub async fn player(session: &Session<'_>, name: Option<PlayerName>) -> Result<(), Failure> {
    let name = name.map_or_else(|| session.require_player(), Ok)?;
    let read = session.client.player_summary(name.as_str(), session.consistency().await).await;
    let read = read.map_err(|error| session.explain_sla_read(&format!("player {name}"), &error))?;
    let Some(answer) = api_json::PlayerAnswer::new(&read) else {
        return Err(errors::no_such_player(name.as_str(), read.receipts.first()));
    };
    if session.globals.json {
        return stdout::json(&answer);
    }
    let acorns = read.player.map_or(Acorns::ZERO, |player| player.acorns);
    let pending = match read.holdings.pending {
        Acorns::ZERO => String::new(),
        pending => format!("  {} more on the way\n", text::count(pending.0, "acorn")),
    };
    let (acorns, fields) = (text::count(acorns.0, "acorn"), text::count(read.holdings.fields, "field"));
    stdout::text(&format!("{name}: {acorns}, {fields}\n{pending}{}", describe_rank(read.sla.as_ref())))
}
