,
hearth_rhythm_{at} AS (WITH
hearth_slotted AS (SELECT entity, us, got_us, us // 900000000 AS slot FROM hearth_own WHERE {only}),
hearth_slots AS (
    SELECT a.ask, a.at_us, s.slot FROM hearth_ask AS a
    JOIN (SELECT entity, slot, min(got_us) AS got_us FROM hearth_slotted GROUP BY entity, slot) AS s ON s.entity = a.entity
    WHERE s.slot >= ({start}) // 900000000 AND s.slot < a.at_us // 900000000 AND s.got_us <= epoch_us(a.known)
    UNION ALL
    SELECT a.ask, a.at_us, s.slot FROM hearth_ask AS a
    JOIN hearth_slotted AS s ON s.entity = a.entity AND s.slot = a.at_us // 900000000
    WHERE s.us <= a.at_us AND s.got_us <= epoch_us(a.known)),
hearth_hours AS MATERIALIZED (
    SELECT ask, at_us, hour, lag(hour) OVER in_order AS previous,
        quarters * 16 + CASE WHEN previous = hour - 1 THEN lag(quarters) OVER in_order ELSE 0 END AS two_hours
    FROM (SELECT ask, at_us, slot // 4 AS hour, bit_or(1 << (slot & 3)) AS quarters FROM hearth_slots GROUP BY ALL)
    WINDOW in_order AS (PARTITION BY ask ORDER BY hour)),
hearth_habit AS MATERIALIZED (
    SELECT *, list_max(counts) AS days,
        list_transform(range(24), lambda n: CAST(coalesce(list_sum(counts[1:n]), 0) AS BIGINT)) AS earlier
    FROM (SELECT ask, at_us // 60000000 AS now_min, max(hour) AS newest, max(hour, 24) AS newest_24, count(*) AS total,
            [{counts}] AS counts,
            max(hour * 4 + CASE WHEN paired >= 8 THEN 3 WHEN paired >= 4 THEN 2 WHEN paired >= 2 THEN 1 WHEN paired = 1 THEN 0 END) AS sustained
        FROM (SELECT *, (two_hours & ((two_hours * 2) | (two_hours * 4))) // 16 AS paired FROM hearth_hours)
        GROUP BY ask, at_us)),
hearth_longest AS (
    SELECT ask, max({until_end} - {until_begin}) AS longest FROM hearth_hours JOIN hearth_habit USING (ask)
    WHERE hour - previous BETWEEN 2 AND 23 GROUP BY ask)
SELECT ask,
    CAST(60 * greatest(60 * ({until_now} - {until_silence}) + counts[now_min // 60 % 24 + 1] * (now_min % 60), 0) AS DOUBLE) / days AS missed_s,
    CASE WHEN days >= 7 THEN CAST(3600 * coalesce(longest, 0) AS DOUBLE) / days END AS missed_max_s,
    CAST(len(list_filter(newest_24, lambda h: newest - h < 24)) * days AS DOUBLE) / total AS last_day_ratio,
    CAST(60 * (now_min - 15 * sustained) AS DOUBLE) AS sustained_since_s
FROM hearth_habit LEFT JOIN hearth_longest USING (ask))
