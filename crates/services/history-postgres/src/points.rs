//! The scores. A round appends its points in a few rows and updates no score; now and then all rows are replaced by their sums.

use crate::statement::{Record, Statement, altered, script, sql};
use history::DatabaseError;
use history::store::{Filled, Points, Rankings, Row, Span};
use std::collections::BTreeMap;
use world::{EventKind, PlayerName, RankingName};

const PLAYERS_PER_ROW: usize = 16_384;

/// Adds what `rows` count for.
pub(crate) fn count(rows: &[Row]) -> Vec<Statement> {
    let by_table = Points::by_table(rows);
    let mut statements: Vec<_> =
        by_table.iter().map(|(&(span, ranking), points)| insert(span, ranking, points)).collect();

    let changed: BTreeMap<PlayerName, bool> = rows.iter().filter_map(Row::hides).collect();
    if !changed.is_empty() {
        statements.push(sql("DELETE FROM icefarm_store.hidden WHERE player = ANY ($1)").bind(names(changed.keys())));
        statements.push(hide(names(changed.keys().filter(|player| changed[player]))));

        let deleted = rows.iter().filter(|row| row.event.kind == EventKind::Deleted).flat_map(|row| &row.event.player);
        statements
            .push(sql("UPDATE icefarm_store.hidden SET is_erased = true WHERE player = ANY ($1)").bind(names(deleted)));
    }
    statements
}

pub(crate) fn replace(rankings: &Rankings) -> Vec<Statement> {
    let Filled { rules, names: filled } = rankings.filled();
    let filled: Vec<String> = filled.iter().map(RankingName::to_string).collect();
    let update = sql("UPDATE icefarm_store.feed SET week = $1, filled_rules = $2, filled_rankings = $3");

    // TRUNCATE would wait for analysts' queries.
    let mut statements = vec![
        script("DELETE FROM icefarm_store.points; DELETE FROM icefarm_store.hidden"),
        update.number(rankings.week()).number(*rules).bind(filled),
        hide(names(rankings.hidden().iter())),
    ];
    for (span, ranking, scores) in rankings.scores() {
        let scores: Vec<_> = scores.iter().map(|(player, score)| (*player, *score)).collect();
        statements.extend(scores.chunks(PLAYERS_PER_ROW).map(|points| insert(span, ranking, points)));
    }
    statements
}

/// The rankings in the rows of the tables `feed`, `points` and `hidden`.
pub(crate) fn sum(feed: &Record, points: Vec<Record>, hidden: &[Record]) -> Result<Rankings, DatabaseError> {
    let name = |record: &Record| PlayerName::new(record.get("player")?).map_err(altered);
    let names = feed.get::<Vec<&str>>("filled_rankings")?.into_iter().map(|name| name.parse().map_err(altered));
    let filled = Filled { rules: feed.number("filled_rules")?, names: names.collect::<Result<_, _>>()? };
    let mut rankings = Rankings::new(feed.number("week")?, hidden.iter().map(name).collect::<Result<_, _>>()?, filled);

    for record in points {
        let number = |column| record.get::<Option<i64>>(column).map(|number| number.map(i64::cast_unsigned));
        let span = number("week")?.map(Span::Week).or(number("day")?.map(Span::Day)).unwrap_or(Span::AllTime);
        let ranking = record.get::<&str>("board")?.parse().map_err(altered)?;
        for (player, amount) in record.get::<Vec<&str>>("players")?.into_iter().zip(record.get::<Vec<i64>>("amounts")?)
        {
            rankings.restore(Points { span, ranking, player: PlayerName::new(player).map_err(altered)?, amount });
        }
    }

    for record in hidden {
        if record.get("is_erased")? {
            rankings.erase(name(record)?);
        }
    }
    Ok(rankings)
}

fn insert(span: Span, ranking: RankingName, points: &[(PlayerName, i64)]) -> Statement {
    let (week, day) = match span {
        Span::AllTime => (None, None),
        Span::Week(week) => (Some(week), None),
        Span::Day(day) => (None, Some(day)),
    };

    // No name has a line break, and one string takes far less memory than one for each score.
    let players = points.iter().map(|(player, _)| player.as_str()).collect::<Vec<_>>().join("\n");
    sql("INSERT INTO icefarm_store.points (week, day, board, players, amounts) VALUES ($1, $2, $3, string_to_array($4, E'\\n'), $5)")
        .bind(week.map(u64::cast_signed))
        .bind(day.map(u64::cast_signed))
        .bind(ranking.to_string())
        .bind(players)
        .bind(points.iter().map(|(_, amount)| *amount).collect::<Vec<_>>())
}

fn hide(players: Vec<String>) -> Statement {
    sql("INSERT INTO icefarm_store.hidden SELECT unnest($1::text[])").bind(players)
}

fn names<'a>(players: impl Iterator<Item = &'a PlayerName>) -> Vec<String> {
    players.map(|player| player.as_str().to_owned()).collect()
}
