latest AS (
  SELECT resident_key, newest_score(struct_pack(p := p, band := band, ts := ts, coverage := coverage), log_index, ts) AS score
  FROM risk_score
  LEFT JOIN {assigned} a ON purpose = 'fall_risk' AND starts_with(resident_key, key_prefix)
  WHERE CASE WHEN $model IN ('', 'fall') THEN model = coalesce(assigned, 'fall_risk') ELSE starts_with(model, $model) END
    AND ts < utc_time($on_day::DATE + 1)
  GROUP BY resident_key
)
