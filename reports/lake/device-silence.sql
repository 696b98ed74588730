-- Each device's first and last reading, and its longest silence between two of them.
SELECT device_id, min(ts) AS first_ts, max(ts) AS last_ts, count(*) AS readings,
       coalesce(max(at_s - before_s), 0) AS longest_silence_s
FROM (
    SELECT device_id, ts, at_s, lag(at_s) OVER (PARTITION BY device_id ORDER BY at_s) AS before_s
    FROM (SELECT device_id, ts, CAST(floor(date_part('epoch', ts)) AS BIGINT) AS at_s FROM $readings) AS timed
) AS paired
GROUP BY 1
ORDER BY 5 DESC, 1
