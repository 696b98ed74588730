,
hearth_moment AS NOT MATERIALIZED (
    FROM (SELECT ask, entity, at_us, epoch_us(known) AS known_us FROM hearth_ask)
    WHERE entity IS NOT NULL AND at_us IS NOT NULL AND known_us IS NOT NULL),
hearth_span AS MATERIALIZED (
    SELECT entity, row_number() OVER () AS number, min(at_us) AS first_us, max(at_us) AS last_us,
        min(known_us) AS first_known_us, max(known_us) AS last_known_us
    FROM hearth_moment GROUP BY entity),
hearth_visible AS NOT MATERIALIZED (
    SELECT number, series, us, got_us, gone_us, micros, device, log_index,
        us < first_us - [{reaches}][series + 1] AND got_us <= first_known_us AND gone_us > last_known_us AS is_old
    FROM (SELECT *, {series} AS series, CAST({device} AS BIGINT) AS device FROM hearth_own) JOIN hearth_span USING (entity)
    WHERE series IS NOT NULL AND micros IS NOT NULL AND us <= last_us AND got_us <= last_known_us),
hearth_block AS MATERIALIZED (
    SELECT holds, unnest(packed) FROM (
        SELECT 'moments' AS holds, unnest(hearth_pack(number, ask, at_us, known_us)) AS packed
        FROM hearth_moment JOIN hearth_span USING (entity)
        UNION ALL
        SELECT 'readings', unnest(hearth_pack(number, series, us, got_us, gone_us, micros, device, log_index))
        FROM hearth_visible WHERE NOT is_old
        UNION ALL
        SELECT 'readings', unnest(hearth_pack(number, series, {newest_us}, got_us, gone_us, {newest_micros}, 0, log_index))
        FROM (SELECT number, series, max({packed}) AS newest, max(got_us) AS got_us, min(gone_us) AS gone_us,
                max(log_index) AS log_index
            FROM hearth_visible WHERE is_old GROUP BY number, series){cases})),
hearth_parts AS MATERIALIZED (
    SELECT least((coalesce(sum(octet_length(block)), 0) + (SELECT count(*) FROM hearth_ask) * {moment_bytes}) // {part_bytes} + 1, {buckets})::BIGINT
    FROM hearth_block),
hearth_swept AS MATERIALIZED (
    WITH RECURSIVE hearth_round(part, swept) AS (
        SELECT 0::BIGINT, NULL::STRUCT(ask BIGINT, log_index BIGINT, times BIGINT[], features DOUBLE[])
        UNION ALL (
        WITH hearth_part AS MATERIALIZED (SELECT part FROM hearth_round WHERE part < (FROM hearth_parts))
        SELECT part + 1, NULL FROM hearth_part
        UNION ALL
        SELECT NULL, unnest(hearth_sweep({features}, coalesce(moments, []), coalesce(readings, []), coalesce(cases, [])))
        FROM (
            SELECT list(block) FILTER (holds = 'moments') AS moments, list(block) FILTER (holds = 'readings') AS readings,
                list(block) FILTER (holds = 'cases') AS cases
            FROM hearth_block WHERE {is_in_part} GROUP BY bucket)))
    SELECT unnest(swept) FROM hearth_round WHERE part IS NULL)
