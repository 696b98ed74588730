,
hearth_moment AS NOT MATERIALIZED (
    FROM (SELECT ask, entity, at_us, epoch_us(known) AS known_us FROM hearth_ask)
    WHERE entity IS NOT NULL AND at_us IS NOT NULL AND known_us IS NOT NULL),
hearth_span AS MATERIALIZED (
    SELECT entity, min(at_us) AS first_us, max(at_us) AS last_us, min(known_us) AS first_known_us,
        max(known_us) AS last_known_us, list({{'ask': ask, 'at_us': at_us, 'known_us': known_us}}) AS moments
    FROM hearth_moment GROUP BY entity),
hearth_visible AS NOT MATERIALIZED (
    SELECT entity, series, us, got_us, gone_us, micros, device, log_index,
        us < first_us - [{reaches}][series + 1] AND got_us <= first_known_us AND gone_us > last_known_us AS is_old
    FROM (SELECT *, {series} AS series, CAST({device} AS BIGINT) AS device FROM hearth_own) JOIN hearth_span USING (entity)
    WHERE series IS NOT NULL AND micros IS NOT NULL AND us <= last_us AND got_us <= last_known_us),
hearth_near AS MATERIALIZED (
    SELECT * EXCLUDE (is_old) FROM hearth_visible WHERE NOT is_old
    UNION ALL
    SELECT entity, series, {newest_us}, got_us, gone_us, {newest_micros}, 0, log_index FROM (
        SELECT entity, series, max({packed}) AS newest, max(got_us) AS got_us, min(gone_us) AS gone_us, max(log_index) AS log_index
        FROM hearth_visible WHERE is_old GROUP BY entity, series)),
hearth_case AS MATERIALIZED (
    SELECT entity, list({{'ask': ask, 'series': series, 'raised_us': raised_us, 'event_us': coalesce(event_us, 0),
        'dismissed_us': coalesce(dismissed_us, 0), 'of_rule': of_rule}}) AS cases
    FROM ({cases}) AS c(series, ask, raised_us, event_us, dismissed_us, of_rule) JOIN hearth_moment USING (ask) GROUP BY entity),
hearth_parts AS MATERIALIZED (SELECT CAST(count(*) // {part_readings} + 1 AS UBIGINT) FROM hearth_near),
hearth_swept AS MATERIALIZED (
    WITH RECURSIVE hearth_round(part, swept) AS (
        SELECT 0::UBIGINT, NULL::STRUCT(ask BIGINT, log_index BIGINT, times BIGINT[], features DOUBLE[])
        UNION ALL (
        WITH hearth_part AS MATERIALIZED (SELECT part FROM hearth_round WHERE part < (FROM hearth_parts))
        SELECT part + 1, NULL FROM hearth_part
        UNION ALL
        SELECT NULL, unnest(hearth_sweep({features}, moments, coalesce(readings, []), coalesce(cases, [])))
        FROM (
            SELECT entity, list({{'series': series, 'us': us, 'got_us': got_us, 'gone_us': gone_us, 'micros': micros,
                'device': device, 'log_index': log_index}}) AS readings
            FROM hearth_near WHERE {is_in_part} GROUP BY entity)
        FULL JOIN (FROM hearth_case WHERE {is_in_part}) USING (entity)
        JOIN hearth_span USING (entity)))
    SELECT unnest(swept) FROM hearth_round WHERE part IS NULL)
