//! The events, in *blocks*: consecutive events of one commit in one row, with an array for each column.

use crate::pool::Pool;
use crate::statement::{Statement, altered, only, sql};
use archive::{Workers, parallel_map};
use history::store::{Row, Segment, StoredRow};
use history::{DatabaseError, Error};
use std::ops::Range;
use wire::history::EventId;
use world::WorldEvent;

/// No block crosses a multiple of this position. Reading one event reads its whole block.
const BLOCK: u64 = 128;
/// The events in a partition.
pub(crate) const PARTITION: u64 = 4 * Segment::EVENTS;

/// Stores `rows` from position `start` on.
pub(crate) fn insert(start: u64, rows: &[Row], workers: Option<&dyn Workers>) -> Vec<Statement> {
    let (mut statements, numbered) = (Vec::new(), (start..).zip(rows).collect::<Vec<_>>());
    for partition in numbered.chunk_by(|a, b| a.0 / PARTITION == b.0 / PARTITION) {
        let low = partition[0].0 / PARTITION * PARTITION;
        statements.push(sql("SELECT icefarm_store.add_partition($1, $2)").number(low).number(low + PARTITION));
        let blocks = partition.chunk_by(|a, b| a.0 / BLOCK == b.0 / BLOCK).collect();
        statements.extend(parallel_map(workers, partition.len() * Row::WORK_BYTES, None, blocks, insert_block));
    }
    statements
}

fn insert_block(block: &[(u64, &Row)]) -> Statement {
    let (rows, mut buffer) = (|| block.iter().map(|(_, row)| *row), Vec::new());
    let body = |row: &Row| {
        row.encode_body(&mut buffer);
        buffer.clone()
    };

    sql("INSERT INTO icefarm_store.blocks
         VALUES ($1, $2, to_timestamp($3::bigint / 1000.0), $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16)")
    .number(block[0].0)
    .number(block[0].0 + block.len() as u64)
    .number(rows().map(|row| row.stored.0).max().unwrap_or(0))
    .bind(rows().flat_map(|row| row.id.0.to_be_bytes()).collect::<Vec<u8>>())
    .bind(rows().map(body).collect::<Vec<_>>())
    .bind(rows().map(|row| row.event.kind.word()).collect::<Vec<_>>())
    .numbers(rows().map(|row| row.time.0))
    .bind(column(block, |event| Some(event.player?.as_str().to_owned())))
    .bind(column(block, |event| Some(event.other?.as_str().to_owned())))
    .bind(column(block, |event| Some(event.field?.x().cast_signed())))
    .bind(column(block, |event| Some(event.field?.y().cast_signed())))
    .bind(column(block, |event| Some(i32::from(event.crop?.0))))
    .bind(column(block, |event| Some(event.acorns?.0.cast_signed())))
    .bind(column(block, |event| Some(event.trade.as_ref()?.offer.id.to_string())))
    .bind(column(block, |event| text(&event.origin.as_ref()?.name)))
    .bind(column(block, |event| text(&event.origin.as_ref()?.key)))
}

fn column<T>(block: &[(u64, &Row)], value: fn(&WorldEvent) -> Option<T>) -> Vec<Option<T>> {
    let mut values: Vec<_> = block.iter().map(|(_, row)| value(&row.event)).collect();
    values.truncate(values.iter().rposition(Option::is_some).map_or(0, |last| last + 1));
    values
}

/// The server refuses a NUL in text, which would stop the feed at that event.
fn text(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.replace('\0', "\u{fffd}"))
}

/// The events at these ascending positions.
pub(crate) fn read(pool: &Pool, positions: &[u64]) -> Result<Vec<StoredRow>, Error> {
    let spans: Vec<Range<u64>> =
        positions.chunk_by(|a, b| a / BLOCK == b / BLOCK).map(|run| run[0]..run[run.len() - 1] + 1).collect();
    // OFFSET keeps the subquery from being flattened, so each span is one probe of the index.
    let query = sql("
        SELECT block.* FROM unnest($1::bigint[], $2::bigint[]) AS span (low, high), LATERAL (
            SELECT greatest(start, low) AS start, substring(ids FROM greatest(low - start, 0)::integer * 16 + 1) AS ids,
                   bodies[low - start + 1 : high - start] AS bodies
            FROM icefarm_store.blocks WHERE start >= low - low % $3 AND start < high AND stop > low OFFSET 0
        ) AS block");
    let query =
        query.numbers(spans.iter().map(|span| span.start)).numbers(spans.iter().map(|span| span.end)).number(BLOCK);

    let mut rows = Vec::with_capacity(positions.len());
    for block in pool.query(query)? {
        let (ids, bodies) = (block.get::<&[u8]>("ids")?.as_chunks().0, block.get::<Vec<&[u8]>>("bodies")?);
        for (position, (id, body)) in (block.number("start")?..).zip(ids.iter().zip(bodies)) {
            if positions.binary_search(&position).is_ok() {
                let row = Row::decode_body(EventId(u128::from_be_bytes(*id)), body).map_err(altered)?;
                rows.push(StoredRow { position, row, bytes: id.len() + body.len() });
            }
        }
    }
    rows.sort_unstable_by_key(|row| row.position);
    Ok(rows)
}

/// The number of partitions before `first`.
pub(crate) fn expired_partitions(pool: &Pool, first: u64) -> Result<u64, DatabaseError> {
    only(pool.query(sql("SELECT count(*) FROM icefarm_store.partitions WHERE stop <= $1").number(first))?)?
        .number("count")
}

/// Drops the partitions before `first`. A small world takes months to fill one, so a second transaction deletes some expired rows.
pub(crate) fn reclaim(first: u64) -> [Statement; 2] {
    let delete = sql("
        DELETE FROM icefarm_store.blocks WHERE start = ANY (ARRAY(
            SELECT start FROM icefarm_store.blocks WHERE start < $1 AND stop <= $1 ORDER BY start LIMIT 512))");
    [sql("SELECT icefarm_store.drop_partitions($1)").number(first), delete.number(first)]
}
