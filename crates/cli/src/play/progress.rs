//! `icefarm orders` and `deliver`, and `trade block` and `unblock`.

use crate::output::{Failure, stdout, text};
use crate::session::Session;
use api_json::crop_name;
use client::{Error, Player, ProgressReport, ReadOptions};
use std::time::Duration;
use world::{Acorns, DailyOrder, FirstOrder, PlayerName};

/// How often, and at which interval, to check whether the player's harvests have been credited.
const SETTLE_CHECKS: (u32, Duration) = (20, Duration::from_millis(50));

pub async fn show(session: &Session<'_>) -> Result<(), Failure> {
    let report = settled(session, &player(session)?).await.map_err(|error| session.explain("orders", &error))?;
    print(session, &report, &describe(session, &report))
}

/// Delivers every finished order. Having none is no failure, so that a script can repeat the command.
pub async fn deliver(session: &Session<'_>) -> Result<(), Failure> {
    let player = player(session)?;
    let mut report = settled(session, &player).await.map_err(|error| session.explain("deliver", &error))?;
    let finished: Vec<DailyOrder> = report.orders.iter().copied().filter(is_due).collect();
    for order in &finished {
        report = player.deliver(order.id).await.map_err(|error| session.explain("deliver", &error))?;
    }

    // The next first order may be finished already, because harvests count from the start.
    let mut delivered = finished.len() as u64;
    while let Some(order) = report.first_order.filter(|order| order.done == order.count) {
        report = player.deliver(order.id).await.map_err(|error| session.explain("deliver", &error))?;
        delivered += 1;
    }

    let delivered = text::count(delivered, "order");
    print(session, &report, &format!("delivered {delivered}\n{}", describe(session, &report)))
}

pub async fn block(session: &Session<'_>, name: PlayerName, is_blocked: bool) -> Result<(), Failure> {
    let (player, name) = (player(session)?, session.resolve(name).await);
    let (action, result, line) = if is_blocked {
        ("trade block", player.block(name).await, format!("{name} can make you no offers\n"))
    } else {
        ("trade unblock", player.unblock(name).await, format!("{name} can make you offers\n"))
    };
    print(session, &result.map_err(|error| session.explain(action, &error))?, &line)
}

/// Reads the progress once no payment is in flight, so that it counts the previous command's harvests. Stops waiting after the last check.
async fn settled(session: &Session<'_>, player: &Player) -> Result<ProgressReport, Error> {
    for _ in 0..SETTLE_CHECKS.0 {
        let summary = session.client.player_summary(player.name().as_str(), ReadOptions::strong()).await;
        // Another shard may be unavailable, and the progress needs only the player's own.
        if !summary.is_ok_and(|summary| summary.holdings.pending > Acorns::ZERO) {
            break;
        }
        tokio::time::sleep(SETTLE_CHECKS.1).await;
    }
    player.progress().await
}

fn is_due(order: &DailyOrder) -> bool {
    order.done == order.count && !order.is_delivered
}

fn player(session: &Session<'_>) -> Result<Player, Failure> {
    session.client.player(session.require_player()?.as_str()).map_err(Failure::usage)
}

fn print(session: &Session<'_>, report: &ProgressReport, words: &str) -> Result<(), Failure> {
    if session.globals.json {
        stdout::json(&api_json::ProgressAnswer::new(report, &session.rules()))
    } else {
        stdout::text(words)
    }
}

fn describe(session: &Session<'_>, report: &ProgressReport) -> String {
    let next = report.next_level_points.map(|points| format!("; the next begins at {points}")).unwrap_or_default();
    let mut lines = vec![format!("level {}, with {}{next}", report.level, text::count(report.points, "point"))];
    if let Some(price) = report.next_camp_costs {
        lines.push(format!("{}; the next costs {price}", text::count(report.camps.into(), "camp")));
    }
    if !report.blocked.is_empty() {
        lines.push(format!("blocked: {}", text::list(report.blocked.iter())));
    }
    if let Some(FirstOrder { number, crop, count, done, pays, .. }) = report.first_order {
        let (crop, pays) = (crop_name(&session.rules(), crop), text::count(pays.0, "acorn"));
        let state = if done == count { "finished: icefarm deliver".to_owned() } else { format!("{done} so far") };
        lines.push(format!("first order {number}: {count} of {crop}, on any terrain, for {pays}; {state}"));
    }
    let Some(first) = report.orders.first() else {
        let none = if report.first_order.is_some() { "no daily orders" } else { "no orders" };
        return format!("{}\nthis world has {none}\n", lines.join("\n"));
    };
    let row = |order: &DailyOrder| {
        let state = match order {
            _ if order.is_delivered => "delivered".to_owned(),
            _ if is_due(order) => "finished: icefarm deliver".to_owned(),
            _ => format!("{} of {}", order.done, order.count),
        };
        vec![crop_name(&session.rules(), order.crop), order.terrain.to_string(), order.pays.to_string(), state]
    };
    let head = ["order", "on", "pays", "harvests"].map(str::to_owned).to_vec();
    let rows: Vec<_> = std::iter::once(head).chain(report.orders.iter().map(row)).collect();
    format!(
        "{}\n\n{}\nnew orders {}\n",
        lines.join("\n"),
        text::table(&rows),
        text::until(first.until, session.client.time())
    )
}
