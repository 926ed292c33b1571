-- What analysts read; docs/database.md describes the columns. Later migrations may only add columns and views.

-- Unlike CREATE SCHEMA IF NOT EXISTS, this needs no privilege on the database if the schema exists.
DO $$ BEGIN
    IF NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = 'icefarm') THEN CREATE SCHEMA icefarm; END IF;
END $$;

CREATE VIEW icefarm.events AS
SELECT block.start + event.nth AS position,
       encode(substring(block.ids FROM event.nth::integer * 16 - 15 FOR 16), 'hex') AS id,
       event.type,
       to_timestamp(event.time_ms / 1000.0) AS time,
       block.stored_at,
       block.stop AS block_end,
       event.player,
       event.other,
       event.x,
       event.y,
       (SELECT crops FROM icefarm_store.feed)[event.crop + 1] AS crop,
       event.acorns,
       event.trade,
       event.origin_name,
       event.origin_key
FROM icefarm_store.blocks AS block,
     unnest(block.types, block.times_ms, block.players, block.others, block.xs, block.ys, block.crops, block.acorns,
            block.trades, block.origin_names, block.origin_keys)
         WITH ORDINALITY AS event (type, time_ms, player, other, x, y, crop, acorns, trade, origin_name, origin_key, nth)
WHERE block.start + event.nth > (SELECT first_position FROM icefarm_store.feed);

CREATE VIEW icefarm.rankings AS
SELECT period.name AS period,
       date '1969-12-29' + 7 * period.week::integer AS week,
       points.board,
       rank() OVER (PARTITION BY period.name, points.board ORDER BY sum(entry.amount) DESC) AS rank,
       entry.player,
       sum(entry.amount)::bigint AS score
FROM (SELECT week FROM icefarm_store.feed LIMIT 1) AS feed
CROSS JOIN LATERAL (VALUES ('all', NULL), ('week', feed.week), ('last_week', feed.week - 1)) AS period (name, week)
JOIN icefarm_store.points ON points.week IS NOT DISTINCT FROM period.week
CROSS JOIN unnest(points.players, points.amounts) AS entry (player, amount)
WHERE NOT EXISTS (SELECT FROM icefarm_store.hidden WHERE hidden.player = entry.player)
GROUP BY period.name, period.week, points.board, entry.player
HAVING sum(entry.amount) > 0;

CREATE VIEW icefarm.status AS
SELECT feed.next_position - feed.first_position AS events,
       feed.next_position AS last_position,
       lease.address AS holder_address,
       lease.pid AS holder_pid,
       lease.renewed_at,
       lease.obstacle
FROM icefarm_store.feed, icefarm_store.lease;
