//! The rankings in the file. The built-in ones keep the form that earlier releases read.

use super::schema::{DECLARED, OTHER_WEEKS, RANKINGS};
use crate::error::Error;
use crate::store::{Filled, Rankings, Scores, Span};
use redb::{ReadTransaction, ReadableTable, WriteTransaction};
use std::collections::BTreeMap;
use wire::codec;
use wire::history::Board;
use world::RankingName;

/// The scores of the built-in rankings in one span.
type Boards<S = Scores> = [S; Board::ALL.len()];

pub(super) fn read(transaction: &ReadTransaction) -> Result<Rankings, Error> {
    let Some(stored) = transaction.open_table(RANKINGS)?.get(())? else { return Ok(Rankings::default()) };
    let (all_time, week, weekly, hidden): (Boards, _, Boards, _) = codec::decode("rankings", stored.value())?;

    let mut spans = BTreeMap::from([(Span::AllTime, all_time), (Span::Week(week), weekly)]);
    for entry in transaction.open_table(OTHER_WEEKS)?.iter()? {
        let (other, boards) = entry?;
        spans.entry(Span::Week(other.value())).or_insert(codec::decode("rankings", boards.value())?);
    }

    let stored = transaction.open_table(DECLARED)?.get(())?;
    let (filled, declared): (Filled, Vec<(Span, RankingName, Scores)>) =
        stored.map(|stored| codec::decode("rankings", stored.value())).transpose()?.unwrap_or_default();

    let mut rankings = Rankings::new(week, hidden, filled);
    for (span, boards) in spans {
        for (board, scores) in Board::ALL.into_iter().zip(boards) {
            rankings.restore_table(span, board.into(), scores);
        }
    }
    for (span, name, scores) in declared {
        rankings.restore_table(span, name, scores);
    }
    Ok(rankings)
}

pub(super) fn write(transaction: &WriteTransaction, rankings: &Rankings) -> Result<(), Error> {
    let (empty, week) = (Scores::new(), rankings.week());
    let boards = |span: Span| -> Boards<&Scores> {
        Board::ALL.map(|board| {
            let found = rankings.scores().find(|(of, name, _)| (*of, *name) == (span, board.into()));
            found.map_or(&empty, |(.., scores)| scores)
        })
    };

    let released = codec::encode(&(boards(Span::AllTime), week, boards(Span::Week(week)), rankings.hidden()));
    transaction.open_table(RANKINGS)?.insert((), &*released)?;

    transaction.delete_table(OTHER_WEEKS)?;
    let mut table = transaction.open_table(OTHER_WEEKS)?;
    for span in rankings.spans() {
        if let Span::Week(other) = span
            && other != week
        {
            table.insert(other, &*codec::encode(&boards(span)))?;
        }
    }

    let declared: Vec<_> = rankings.scores().filter(|(_, name, _)| !name.is_built_in()).collect();
    transaction.open_table(DECLARED)?.insert((), &*codec::encode(&(rankings.filled(), declared)))?;
    Ok(())
}
