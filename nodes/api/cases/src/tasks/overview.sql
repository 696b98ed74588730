-- $1: the caller's regions, separated by commas. $2: the region asked for. $3: the model of fall risk. $4: the days.
WITH shown AS (
    SELECT DISTINCT place FROM (SELECT community AS place FROM v_grid UNION SELECT code12 FROM region UNION SELECT ''),
        unnest(string_split($1::VARCHAR, ',')) AS own(prefix)
    WHERE (prefix = '' OR in_region(place, prefix)) AND ($2::VARCHAR = '' OR in_region(place, $2::VARCHAR))),
since AS (SELECT utc_time(local_day() - $4::INT) AS since_ts),
people AS (
    SELECT resident_key FROM v_population ANTI JOIN restriction USING (resident_key)
    WHERE lives_here AND coalesce(community, '') IN (FROM shown)),
met AS (
    SELECT resident_key FROM v_visit, since WHERE met AND done_ts >= since_ts
    UNION SELECT resident_key FROM task, since WHERE state = 'closed' AND entity_kind = 'resident' AND action <> 'ask' AND closed_ts >= since_ts),
risks AS (
    SELECT count(*), count(*) FILTER (band = 'unknown'), count(*) FILTER (band IN ('high', 'very_high')),
           count(*) FILTER (band IN ('high', 'very_high') AND resident_key IN (FROM met))
    FROM (SELECT resident_key, arg_max(band, (log_index, ts)) AS band FROM risk_score WHERE model = $3::VARCHAR GROUP BY resident_key)
    SEMI JOIN people USING (resident_key)),
tasks AS (
    SELECT count(*) FILTER (state = 'open'), count(*) FILTER (state = 'open' AND due < local_day()),
           count(*) FILTER (state = 'closed' AND closed_ts >= since_ts)
    FROM task, since
    WHERE CASE WHEN resident_key IS NULL OR state = 'closed' THEN coalesce(region, '') IN (FROM shown) ELSE resident_key IN (FROM people) END),
alarms AS (
    SELECT count(*), count(*) FILTER (closed_as = 'false_alarm'), median(ack_s), median(arrive_s) FROM v_alert_steps, since
    WHERE raised_ts >= since_ts AND severity <> 'minor' AND closed_as IS DISTINCT FROM 'test'
      AND NOT regexp_matches(kind, '^(device_|battery_|tamper$|end_of_life$|outage$|drill$)')
      AND coalesce(region, '') IN (FROM shown))
SELECT * FROM risks, tasks, alarms
