-- $1: the caller's regions, separated by commas. $2: the region asked for. $3: the model of fall risk. $4: the days.
-- The first row has the totals. The rows of the places follow, and then those of the weeks.
WITH shown AS (
    SELECT DISTINCT place FROM (SELECT community AS place FROM v_grid UNION SELECT code12 FROM region UNION SELECT ''),
        unnest(string_split($1::VARCHAR, ',')) AS own(prefix)
    WHERE (prefix = '' OR in_region(place, prefix)) AND ($2::VARCHAR = '' OR in_region(place, $2::VARCHAR))),
since AS (SELECT utc_time(local_day() - $4::INT) AS since_ts),
weeks AS (
    SELECT local_day() - 7 * n::INT AS last_day, utc_time(last_day - 6) AS from_ts, utc_time(last_day + 1) AS until_ts
    FROM range(8) AS ago(n)),
people AS (
    SELECT resident_key, coalesce(community, '') AS place FROM v_population ANTI JOIN restriction USING (resident_key)
    WHERE lives_here AND coalesce(community, '') IN (FROM shown)),
visits AS (SELECT resident_key, done_ts FROM v_visit SEMI JOIN people USING (resident_key) WHERE met),
met AS (
    SELECT resident_key FROM visits, since WHERE done_ts >= since_ts
    UNION SELECT resident_key FROM task, since WHERE state = 'closed' AND entity_kind = 'resident' AND action <> 'ask' AND closed_ts >= since_ts),
scores AS (
    SELECT resident_key, place, ts, band, lead(ts) OVER (PARTITION BY resident_key ORDER BY log_index, ts) AS next_ts
    FROM risk_score JOIN people USING (resident_key) WHERE model = $3::VARCHAR),
tasks AS (
    SELECT state, due, closed_ts, CASE WHEN resident_key IS NULL OR state = 'closed' THEN coalesce(region, '') ELSE place END AS task_place
    FROM task LEFT JOIN people USING (resident_key) WHERE task_place IN (FROM shown)),
alarms AS (
    SELECT coalesce(region, '') AS place, raised_ts, closed_as, ack_s, arrive_s FROM v_alert_steps
    WHERE severity <> 'minor' AND closed_as IS DISTINCT FROM 'test'
      AND NOT regexp_matches(kind, '^(device_|battery_|tamper$|end_of_life$|outage$|drill$)')
      AND coalesce(region, '') IN (FROM shown)),
facts AS (
    SELECT place, band, resident_key IN (FROM met) AS is_met FROM scores WHERE next_ts IS NULL
    UNION ALL BY NAME
    SELECT task_place AS place, state, due FROM tasks, since WHERE state = 'open' OR state = 'closed' AND closed_ts >= since_ts
    UNION ALL BY NAME
    SELECT place, true AS is_alarm, closed_as, ack_s, arrive_s FROM alarms, since WHERE raised_ts >= since_ts
    UNION ALL BY NAME
    SELECT last_day, band FROM scores, weeks WHERE ts < until_ts AND coalesce(next_ts >= until_ts, true)
    UNION ALL BY NAME
    SELECT last_day, state FROM tasks, weeks WHERE state = 'closed' AND closed_ts >= from_ts AND closed_ts < until_ts
    UNION ALL BY NAME
    SELECT last_day, true AS is_alarm, closed_as, ack_s FROM alarms, weeks WHERE raised_ts >= from_ts AND raised_ts < until_ts
    UNION ALL BY NAME
    SELECT last_day, true AS is_visit FROM visits, weeks WHERE done_ts >= from_ts AND done_ts < until_ts
    UNION ALL BY NAME
    SELECT last_day FROM weeks
    UNION ALL BY NAME
    SELECT '' AS place),
streets AS (SELECT place, street_of(place) AS street FROM shown WHERE place <> ''),
parts AS (
    SELECT place, CASE WHEN (SELECT count(DISTINCT street) > 1 FROM streets SEMI JOIN people USING (place)) THEN street ELSE place END AS part
    FROM streets),
figures AS (
    SELECT CASE WHEN last_day IS NOT NULL THEN 2 WHEN grouping(part) = 0 THEN 1 ELSE 0 END AS section,
           coalesce(last_day::VARCHAR, part) AS key, count(band) AS scored, count(*) FILTER (band = 'unknown') AS unknown_risk,
           count(*) FILTER (band IN ('high', 'very_high')) AS high_risk,
           count(*) FILTER (band IN ('high', 'very_high') AND is_met) AS reached,
           count(*) FILTER (state = 'open') AS open_tasks, count(*) FILTER (state = 'open' AND due < local_day()) AS overdue_tasks,
           count(*) FILTER (state = 'closed') AS closed_tasks, count(is_alarm) AS alarms,
           count(*) FILTER (closed_as = 'false_alarm') AS false_alarms, median(ack_s) AS ack_s, median(arrive_s) AS arrive_s,
           count(is_visit) AS visits
    FROM facts LEFT JOIN parts USING (place)
    GROUP BY GROUPING SETS ((last_day), (last_day, part)) HAVING grouping(part) = 1 OR part IS NOT NULL)
SELECT figures.*, region.name FROM figures LEFT JOIN region ON code12 = key
ORDER BY section, overdue_tasks DESC, open_tasks DESC, key
