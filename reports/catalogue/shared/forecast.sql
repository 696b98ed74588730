-- Whether the newest score of the model `satisfaction` expects a poor mark, for each service that has no mark.
forecast AS (
  SELECT s.org_id, s.ts, f.is_poor
  FROM service_record s
  JOIN (
    SELECT entity, newest_score(band, log_index, seq) = 'poor' AS is_poor FROM score
    LEFT JOIN (SELECT key_prefix, model AS assigned FROM v_model_assignment WHERE purpose = 'satisfaction' AND until_ts IS NULL) a
      ON starts_with(entity, key_prefix)
    WHERE model = coalesce(assigned, 'satisfaction') AND entity_kind = 'service_record' GROUP BY entity
  ) f ON f.entity = s.rec_id
  WHERE s.score1_5 IS NULL
)
