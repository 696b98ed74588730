-- The period's cases, without upkeep, tests, duplicates, suppressed cases and those that are still checking in.
raised AS (
  SELECT a.alert_id, a.kind, a.dwelling_id, a.resident_key, a.raised_ts, a.closed_ts,
    coalesce(a.dwelling_id, a.resident_key) AS home,
    coalesce(nullif(a.model, ''), 'rules') AS model,
    CASE WHEN coalesce(a.model, '') IN ('', 'rules') THEN '' ELSE coalesce(a.model_ver, '') END AS version,
    coalesce(c.was_asked, false) AS was_asked,
    CASE WHEN a.closed_as = 'withdrawn' THEN 'withdrawn'
         WHEN a.closed_as = 'false_alarm' AND c.was_well AND coalesce(a.reopened, 0) = 0 THEN 'quiet'
         WHEN a.closed_as = 'false_alarm' THEN 'false'
         WHEN a.closed_as = 'handled' THEN 'real'
         ELSE 'open' END AS ending
  FROM alert a
  LEFT JOIN place p ON p.dwelling_id = a.dwelling_id
  LEFT JOIN (
    SELECT alert_id, bool_or(result <> 'unreachable') AS was_asked, bool_or(result IN ('well', 'moved')) AS was_well
    FROM check_in WHERE NOT late GROUP BY alert_id
  ) c ON c.alert_id = a.alert_id
  WHERE a.raised_ts >= utc_time($since::DATE) AND a.raised_ts < utc_time($until::DATE + 1)
    AND coalesce(a.closed_as, '') NOT IN ('duplicate', 'test') AND a.suppressed_by IS NULL
    AND a.state <> 'new' AND a.kind <> 'drill'
    AND (a.severity = 'critical'
         OR NOT (starts_with(a.kind, 'device_') OR a.kind IN ('battery_low', 'battery_critical', 'end_of_life', 'tamper')))
    AND ($region = '' OR p.dwelling_id IS NOT NULL OR in_region(a.region, $region))
),
-- Days before the site's first case do not count.
span AS (
  SELECT greatest($until::DATE - greatest($since::DATE, local_day(min(raised_ts))) + 1, 1) AS days FROM alert
)
