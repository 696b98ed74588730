,
{name}_tiles AS NOT MATERIALIZED (
    SELECT *, last_got_us <= known_us AND last_us <= at_us{uncut} AS is_whole
    FROM {asks} JOIN hearth_tile USING ({keys}) WHERE last_us >= {since} AND us <= at_us AND got_us <= known_us),
{name}_cut AS MATERIALIZED (SELECT ask, entity, topic, tile, at_us, known_us{starts} FROM {name}_tiles WHERE NOT is_whole),
{name} AS (
    SELECT ask, topic{starts}, log_index, us, n, total, least, most, newest FROM {name}_tiles WHERE is_whole
    UNION ALL
    SELECT ask, topic{starts}, log_index, us, 1, micros, micros, micros, {packed}
    FROM {name}_cut JOIN hearth_tiled USING (entity, topic, tile) WHERE us >= {since} AND us <= at_us AND got_us <= known_us
    UNION ALL
    SELECT ask, topic{starts}, log_index, us, 1, micros, micros, micros, {packed}
    FROM {asks} JOIN (FROM hearth_wanted ANTI JOIN hearth_dense USING (entity, topic)) USING ({keys})
    WHERE us >= {since} AND us <= at_us AND got_us <= known_us)
