{able}, called AS (
  -- The newest word of the register on how often somebody is to be seen counts.
  SELECT resident_key, any_value(last_seen) AS last_seen,
    arg_max(finding, visit_id) FILTER (done_ts = last_finding) AS finding,
    CASE arg_max(tier, visit_id) FILTER (due = last_tier)
      WHEN 'daily' THEN 1 WHEN 'weekly' THEN 7 WHEN 'monthly' THEN 30 WHEN 'quarterly' THEN 90 END AS days
  FROM v_visit JOIN (
    SELECT resident_key, max(CASE WHEN met AND done_ts < utc_time($on_day::DATE + 1) THEN done_ts END) AS last_seen,
      max(CASE WHEN finding IS NOT NULL AND done_ts < utc_time($on_day::DATE + 1) THEN done_ts END) AS last_finding,
      max(CASE WHEN tier IS NOT NULL THEN due END) AS last_tier
    FROM v_visit GROUP BY resident_key) USING (resident_key)
  GROUP BY resident_key
),
planned AS (
  SELECT v.resident_key, min(v.due) AS due
  FROM v_visit v JOIN called c ON c.resident_key = v.resident_key
  WHERE coalesce(v.done_ts >= utc_time($on_day::DATE + 1), true)
    AND coalesce(v.due > local_day(c.last_seen), true)
  GROUP BY v.resident_key
),
ruled AS (
  SELECT p.*, a.level, c.last_seen, c.finding, n.due AS planned,
    least(c.days, CASE
      WHEN a.level >= 4 OR p.alone AND p.age >= $weekly_alone THEN 7
      WHEN a.level = 3 OR p.alone AND p.age >= $monthly_alone THEN 30
      WHEN p.age >= $quarterly_age THEN 90 END) AS every_days
  FROM person p
  LEFT JOIN able a ON a.resident_key = p.resident_key
  LEFT JOIN called c ON c.resident_key = p.resident_key
  LEFT JOIN planned n ON n.resident_key = p.resident_key
),
routine AS (
  -- Due on the day that is planned, or when the time since the last visit is over, whichever comes first. Who was
  -- never seen and is in no plan is due at once.
  SELECT *, CASE WHEN every_days IS NULL THEN NULL WHEN last_seen IS NULL THEN coalesce(planned, $on_day::DATE)
    ELSE least(planned, local_day(last_seen) + every_days::INT) END AS routine_due
  FROM ruled
),
owed AS (SELECT *, routine_due AS due FROM routine WHERE every_days IS NOT NULL)
