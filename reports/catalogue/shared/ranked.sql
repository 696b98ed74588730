{owed},
{hazard},
alarmed AS (SELECT DISTINCT dwelling_id FROM hazard WHERE is_open),
{fall_band},
tasked AS (
  SELECT resident_key, min(due) AS task_due, max(urgency) AS task_urgency FROM task
  WHERE action = 'visit' AND opened_ts < utc_time($on_day::DATE + 1)
    AND coalesce(closed_ts >= utc_time($on_day::DATE + 1), true)
  GROUP BY resident_key
),
-- Who is away at the end of the day, with the times that count.
away AS (
  SELECT resident_key FROM (SELECT resident_key, coalesce(from_ts, as_of) AS since_ts, until_ts FROM absence) stays
  WHERE since_ts < utc_time($on_day::DATE + 1) AND since_ts >= utc_time($on_day::DATE - 89)
    AND coalesce(until_ts >= utc_time($on_day::DATE + 1), since_ts >= utc_time($on_day::DATE - 29))
  GROUP BY resident_key
),
-- A task puts somebody on the list before its date, but not again on the day of a visit.
wanted AS (
  SELECT o.*, t.task_due, t.task_urgency, least(o.routine_due, t.task_due) AS due
  FROM routine o LEFT JOIN tasked t ON t.resident_key = o.resident_key
  LEFT JOIN away a ON a.resident_key = o.resident_key
  WHERE a.resident_key IS NULL
    AND (o.routine_due <= $on_day::DATE OR t.task_due IS NOT NULL AND coalesce(local_day(o.last_seen) < $on_day::DATE, true))
),
waiting AS (
  SELECT o.*, greatest(date_diff('day', o.due, $on_day::DATE), 0) AS days_over,
    [reason FOR reason IN [
      CASE WHEN c.dwelling_id IS NOT NULL THEN 'open_alert' END,
      CASE WHEN o.task_due IS NOT NULL THEN 'open_task' END,
      CASE WHEN o.finding = 'needs_help' THEN 'needs_help' END,
      CASE WHEN f.band IN ('high', 'very_high') THEN 'high_fall_risk' END,
      CASE WHEN o.level >= 4 THEN 'dependent' END,
      CASE WHEN o.alone THEN 'alone' END,
      CASE WHEN o.last_seen IS NULL THEN 'never_visited' END
    ] IF reason IS NOT NULL] AS reasons
  FROM wanted o
  LEFT JOIN alarmed c ON c.dwelling_id = o.dwelling_id
  LEFT JOIN fall f ON f.resident_key = o.resident_key
),
-- Tasks come first. Then a point for each reason, and one for each time that a visit was missed since it was due, up to three.
ranked AS (
  SELECT *, len(reasons) + least(days_over // coalesce(every_days, 7), 3) AS urgency,
    row_number() OVER (PARTITION BY grid_id ORDER BY coalesce(task_urgency, -1) DESC, urgency DESC, due, resident_key) AS place
  FROM waiting
)
