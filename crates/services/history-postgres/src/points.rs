//! The scores. A round appends its points in a few rows and updates no score; now and then all rows are replaced by their sums.

use crate::statement::{Record, Statement, altered, script, sql};
use history::DatabaseError;
use history::store::{Points, Rankings, Row};
use std::collections::BTreeMap;
use wire::history::Board;
use world::{EventKind, PlayerName};

const PLAYERS_PER_ROW: usize = 16_384;

/// Adds what `rows` count for.
pub(crate) fn count(rows: &[Row]) -> Vec<Statement> {
    let mut by_table = BTreeMap::<_, Vec<_>>::new();
    for row in rows {
        for Points { board, player, amount } in row.points() {
            for week in [None, Some(row.week())] {
                by_table.entry((week, board as usize)).or_default().push((player, amount));
            }
        }
    }
    let mut statements: Vec<_> =
        by_table.iter().map(|(&(week, board), points)| insert(week, Board::ALL[board], points)).collect();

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
    // TRUNCATE would wait for analysts' queries.
    let mut statements = vec![
        script("DELETE FROM icefarm_store.points; DELETE FROM icefarm_store.hidden"),
        sql("UPDATE icefarm_store.feed SET week = $1").number(rankings.week()),
        hide(names(rankings.hidden().iter())),
    ];
    for (week, board, scores) in rankings.scores() {
        let scores: Vec<_> = scores.iter().map(|(player, score)| (*player, *score)).collect();
        statements.extend(scores.chunks(PLAYERS_PER_ROW).map(|points| insert(week, board, points)));
    }
    statements
}

/// The rankings in the rows of the tables `points` and `hidden`.
pub(crate) fn sum(week: u64, points: Vec<Record>, hidden: &[Record]) -> Result<Rankings, DatabaseError> {
    let name = |record: &Record| PlayerName::new(record.get("player")?).map_err(altered);
    let mut rankings = Rankings::new(week, hidden.iter().map(name).collect::<Result<_, _>>()?);
    for record in points {
        let week = record.get::<Option<i64>>("week")?.map(i64::cast_unsigned);
        let board = record.get::<&str>("board")?.parse().map_err(altered)?;
        for (player, amount) in record.get::<Vec<&str>>("players")?.into_iter().zip(record.get::<Vec<i64>>("amounts")?)
        {
            rankings.restore(week, Points { board, player: PlayerName::new(player).map_err(altered)?, amount });
        }
    }

    for record in hidden {
        if record.get("is_erased")? {
            rankings.erase(name(record)?);
        }
    }
    Ok(rankings)
}

fn insert(week: Option<u64>, board: Board, points: &[(PlayerName, i64)]) -> Statement {
    // No name has a line break, and one string takes far less memory than one for each score.
    let players = points.iter().map(|(player, _)| player.as_str()).collect::<Vec<_>>().join("\n");
    sql("INSERT INTO icefarm_store.points VALUES ($1, $2, string_to_array($3, E'\\n'), $4)")
        .bind(week.map(u64::cast_signed))
        .bind(board.word())
        .bind(players)
        .bind(points.iter().map(|(_, amount)| *amount).collect::<Vec<_>>())
}

fn hide(players: Vec<String>) -> Statement {
    sql("INSERT INTO icefarm_store.hidden SELECT unnest($1::text[])").bind(players)
}

fn names<'a>(players: impl Iterator<Item = &'a PlayerName>) -> Vec<String> {
    players.map(|player| player.as_str().to_owned()).collect()
}
