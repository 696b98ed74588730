-- The window of one sequence feature for each row of hearth_ask. Placeholders are filled by sequences.rs.
@q_packet AS NOT MATERIALIZED (@packets),
-- A sample counts if it was known, and was taken or received by the row's time.
@q_known AS NOT MATERIALIZED (
    SELECT a.ask, a.entity, p.first_us, p.priority, p.got_us,
           p.first_us + p.interval_us * CASE WHEN p.got_us <= a.at_us THEN p.samples - 1
               ELSE least(p.samples - 1, (a.at_us - p.first_us) // p.interval_us) END AS last_us
    FROM hearth_ask AS a JOIN @q_packet AS p ON p.entity = a.entity
    WHERE p.got_us <= epoch_us(a.known) AND least(p.first_us, p.got_us) <= a.at_us),
-- The newest sample: by its trusted time, then by its own. Both are packed into one number.
@q_end AS MATERIALIZED (
    SELECT ask, CAST(newest >> 60 AS BIGINT) AS event_us, CAST(newest & ((1::HUGEINT << 60) - 1) AS BIGINT) AS end_us
    FROM (SELECT ask, max((least(last_us, got_us + @ahead_us)::HUGEINT << 60) + last_us) AS newest
          FROM @q_known GROUP BY ask)),
@q_near AS MATERIALIZED (
    SELECT k.*, e.end_us FROM @q_known AS k JOIN @q_end AS e USING (ask)
    WHERE k.last_us >= e.end_us - @reach_us AND k.first_us <= e.end_us),
@q_unpacked AS MATERIALIZED (
    SELECT DISTINCT ask, priority, first_us + i * interval_us AS us,
           list_transform(@sample, lambda micros: CAST(CAST(micros / 1e6 AS FLOAT) AS DOUBLE)) AS here
    FROM (SELECT n.ask, n.end_us, p.*,
                 unnest(generate_series(greatest(0, (n.end_us - @reach_us - p.first_us) // p.interval_us),
                                        (least(n.last_us, n.end_us) - p.first_us) // p.interval_us)) AS i
          FROM @q_near AS n JOIN @q_packet AS p
            ON p.entity = n.entity AND p.first_us = n.first_us AND p.priority = n.priority)
    WHERE first_us + i * interval_us >= end_us - @reach_us),
-- From its first sample to its last, a packet replaces those of lower priority.
@q_sample AS MATERIALIZED (
    SELECT ask, us, here, lag(us) OVER w AS previous_us, lead(us) OVER w AS next_us, lead(here) OVER w AS there
    FROM (SELECT s.* FROM @q_unpacked AS s ANTI JOIN @q_near AS n
          ON n.ask = s.ask AND n.priority > s.priority AND s.us >= n.first_us AND s.us <= n.last_us)
    WINDOW w AS (PARTITION BY ask ORDER BY us)),
-- Steps before the first sample after the last gap repeat that sample.
@q_step AS (
    SELECT ask, event_us, back, greatest(start_us, end_us - back * @step_ns // 1000) AS us
    FROM (SELECT ask, max(us) AS start_us FROM @q_sample
          WHERE previous_us IS NULL OR us - previous_us > @max_gap_us GROUP BY ask)
    JOIN @q_end USING (ask) CROSS JOIN (SELECT unnest(range(@steps)) AS back)),
@q AS MATERIALIZED (
    SELECT t.ask, t.event_us, flatten(list(list_transform(s.here, lambda v, c: CAST(CASE WHEN t.us = s.us THEN v
               ELSE v + (s.there[c] - v) * (CAST(t.us - s.us AS DOUBLE) / CAST(s.next_us - s.us AS DOUBLE)) END AS FLOAT))
               ORDER BY t.back DESC)) AS samples
    FROM @q_step AS t ASOF JOIN @q_sample AS s ON s.ask = t.ask AND t.us >= s.us
    GROUP BY t.ask, t.event_us)
