,
hearth_span AS MATERIALIZED (
    SELECT entity, kind, features, at_us // {period_us} AS span,
        min(start_us) AS first_us, max(at_us) AS last_us, max(known_us) AS last_known_us,
        list({{'ask': ask, 'at_us': at_us, 'known_us': known_us}}) AS moments
    FROM (
        SELECT ask, entity, at_us, epoch_us(known) AS known_us, unnest([{series}], recursive := true)
        FROM hearth_ask WHERE entity IS NOT NULL AND at_us IS NOT NULL AND epoch_us(known) IS NOT NULL)
    GROUP BY entity, kind, features, span),
hearth_spanned AS (
    SELECT entity, kind, span, list({{'us': us, 'got_us': got_us, 'micros': micros}}) AS readings
    FROM (
        SELECT entity, kind, span, first_us, last_us, last_known_us,
            unnest(range(first_us // {period_us}, span + 1)) AS period
        FROM hearth_span)
    JOIN (SELECT entity, {kind} AS kind, us // {period_us} AS period, us, got_us, micros FROM hearth_own)
        USING (entity, kind, period)
    WHERE us BETWEEN first_us AND last_us AND got_us <= last_known_us AND micros IS NOT NULL
    GROUP BY entity, kind, span),
hearth_swept AS MATERIALIZED (
    SELECT kind, unnest(hearth_sweep(features, moments, readings), max_depth := 2)
    FROM hearth_span JOIN hearth_spanned USING (entity, kind, span))
