(SELECT purpose, key_prefix, model AS assigned FROM v_model_assignment
  WHERE from_ts < utc_time($on_day::DATE + 1) AND coalesce(until_ts >= utc_time($on_day::DATE + 1), true))
