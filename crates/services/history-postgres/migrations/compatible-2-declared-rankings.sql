-- The rankings that a world file declares. Their rows appear only at feature level 6, which earlier programs do not follow.

-- A row has a `week`, a `day` since the Unix epoch, or neither.
ALTER TABLE icefarm_store.points ADD COLUMN day bigint;

-- The declared rankings whose scores of all time were read from the world, and the version of its rules then.
ALTER TABLE icefarm_store.feed
    ADD COLUMN filled_rankings text[] NOT NULL DEFAULT '{}',
    ADD COLUMN filled_rules bigint NOT NULL DEFAULT 0;

CREATE OR REPLACE VIEW icefarm.rankings AS
SELECT period.name AS period,
       date '1969-12-29' + 7 * period.week::integer AS week,
       points.board,
       rank() OVER (PARTITION BY period.name, points.board ORDER BY sum(entry.amount) DESC) AS rank,
       entry.player,
       sum(entry.amount)::bigint AS score
FROM (SELECT week, floor(extract(epoch FROM now()) / 86400)::bigint AS day, filled_rankings FROM icefarm_store.feed LIMIT 1) AS feed
CROSS JOIN LATERAL (
    VALUES ('all', NULL, NULL), ('week', feed.week, NULL), ('last_week', feed.week - 1, NULL),
           ('day', NULL, feed.day), ('last_day', NULL, feed.day - 1)
) AS period (name, week, day)
JOIN icefarm_store.points ON points.week IS NOT DISTINCT FROM period.week AND points.day IS NOT DISTINCT FROM period.day
CROSS JOIN unnest(points.players, points.amounts) AS entry (player, amount)
WHERE points.board = ANY (feed.filled_rankings || '{land,harvest,cheers}')
  AND NOT EXISTS (SELECT FROM icefarm_store.hidden WHERE hidden.player = entry.player)
GROUP BY period.name, period.week, points.board, entry.player
HAVING sum(entry.amount) > 0;
