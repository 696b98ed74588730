fall AS (
  SELECT resident_key, newest_score(band, log_index, ts) AS band
  FROM risk_score
  LEFT JOIN {assigned} a ON purpose = 'fall_risk' AND starts_with(resident_key, key_prefix)
  WHERE model = coalesce(assigned, 'fall_risk') AND ts < utc_time($on_day::DATE + 1)
  GROUP BY resident_key
)
