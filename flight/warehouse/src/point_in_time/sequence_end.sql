-- The newest sample of one kind of a sequence, for each row of hearth_ask. Placeholders are filled by sequences.rs.
@q_packet AS NOT MATERIALIZED (@packets),
-- A sample counts if it was known, and was taken or received by the row's time.
@q_known AS NOT MATERIALIZED (
    SELECT a.ask, a.entity, p.first_us, p.priority, p.got_us,
           p.first_us + p.interval_us * CASE WHEN p.got_us <= a.at_us THEN p.samples - 1
               ELSE least(p.samples - 1, (a.at_us - p.first_us) // p.interval_us) END AS last_us
    FROM hearth_ask AS a JOIN @q_packet AS p ON p.entity = a.entity
    WHERE p.got_us <= epoch_us(a.known) AND epoch_us(a.known) < p.gone_us AND least(p.first_us, p.got_us) <= a.at_us),
-- The newest sample: by its trusted time, then by its own. Both are packed into one number.
@q_end AS MATERIALIZED (
    SELECT ask, CAST(newest >> 60 AS BIGINT) AS event_us, CAST(newest & ((1::HUGEINT << 60) - 1) AS BIGINT) AS end_us
    FROM (SELECT ask, max((least(last_us, got_us + @ahead_us)::HUGEINT << 60) + last_us) AS newest
          FROM @q_known GROUP BY ask))
