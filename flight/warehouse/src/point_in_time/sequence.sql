-- One kind's part of the window, which ends at the time in @window_end. Placeholders are filled by sequences.rs.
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
-- Steps before the first sample after the last gap repeat that sample, and steps after the last one repeat the last.
@q_step AS (
    SELECT ask, back, least(e.end_us, greatest(start_us, w.end_us - back * @step_ns // 1000)) AS us
    FROM (SELECT ask, max(us) AS start_us FROM @q_sample
          WHERE previous_us IS NULL OR us - previous_us > @max_gap_us GROUP BY ask)
    JOIN @q_end AS e USING (ask) JOIN @window_end AS w USING (ask) CROSS JOIN (SELECT unnest(range(@steps)) AS back)),
@q AS MATERIALIZED (
    SELECT t.ask, flatten(list(list_transform(s.here, lambda v, c: CAST(CASE WHEN t.us = s.us THEN v
               ELSE v + (s.there[c] - v) * (CAST(t.us - s.us AS DOUBLE) / CAST(s.next_us - s.us AS DOUBLE)) END AS FLOAT))
               ORDER BY t.back DESC)) AS samples
    FROM @q_step AS t ASOF JOIN @q_sample AS s ON s.ask = t.ask AND t.us >= s.us
    GROUP BY t.ask)
