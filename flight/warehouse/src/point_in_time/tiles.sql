,
hearth_wanted AS MATERIALIZED ({readings}),
hearth_dense AS MATERIALIZED (
    SELECT entity, topic,
        1 + CAST(least(max(us) - min(us), approx_count_distinct(us // {day_us}) * {day_us}) / (2 * sqrt(count(*))) AS BIGINT) AS tile_us
    FROM hearth_wanted SEMI JOIN (SELECT entity FROM hearth_wanted GROUP BY entity HAVING count(*) > {sparse_max}) USING (entity)
    GROUP BY entity, topic HAVING count(*) > {sparse_max}),
hearth_tiled AS NOT MATERIALIZED (
    SELECT e.*, us // tile_us AS tile FROM hearth_wanted AS e JOIN hearth_dense USING (entity, topic)),
hearth_tile AS MATERIALIZED (
    SELECT entity, topic, tile, count(*) AS n, sum(micros) AS total, min(micros) AS least, max(micros) AS most,
        max({packed}) AS newest, max(log_index) AS log_index, min(us) AS us, max(us) AS last_us,
        min(got_us) AS got_us, max(got_us) AS last_got_us
    FROM hearth_tiled GROUP BY entity, topic, tile)
