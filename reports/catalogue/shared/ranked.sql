{owed},
{hazard},
alarmed AS (SELECT DISTINCT dwelling_id FROM hazard WHERE is_open),
fall AS (
  SELECT resident_key, arg_max(band, log_index) AS band
  FROM risk_score
  LEFT JOIN {assigned} a ON purpose = 'fall_risk' AND starts_with(resident_key, key_prefix)
  WHERE model = coalesce(assigned, 'fall_risk') AND ts < utc_time($on_day::DATE + 1)
  GROUP BY resident_key
),
waiting AS (
  SELECT o.*, date_diff('day', o.due, $on_day::DATE) AS days_over,
    [reason FOR reason IN [
      CASE WHEN c.dwelling_id IS NOT NULL THEN 'open_alert' END,
      CASE WHEN o.finding = 'needs_help' THEN 'needs_help' END,
      CASE WHEN f.band IN ('high', 'very_high') THEN 'high_fall_risk' END,
      CASE WHEN o.level >= 4 THEN 'dependent' END,
      CASE WHEN o.alone THEN 'alone' END,
      CASE WHEN o.last_seen IS NULL THEN 'never_visited' END
    ] IF reason IS NOT NULL] AS reasons
  FROM owed o
  LEFT JOIN alarmed c ON c.dwelling_id = o.dwelling_id
  LEFT JOIN fall f ON f.resident_key = o.resident_key
  WHERE o.due <= $on_day::DATE
),
-- A point for each reason, and one for each time that a visit was missed since it was due, up to three.
ranked AS (
  SELECT *, len(reasons) + least(days_over // every_days, 3) AS urgency,
    row_number() OVER (PARTITION BY grid_id ORDER BY urgency DESC, due, resident_key) AS place
  FROM waiting
)
