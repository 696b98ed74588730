-- Fills activity_idx, rank and dormant_p of the organisations that the model `activity` has scored.
WITH org_month AS (FROM hearth.civil.org_month),
scored AS (
  SELECT entity AS org_id, hearth.civil.newest_score(score, log_index, seq) AS score, hearth.civil.local_day(max(ts)) AS scored_on
  FROM hearth.civil.score
  WHERE model = (SELECT coalesce(arg_max(model, seq), 'activity') FROM hearth.civil.model_assignment WHERE purpose = 'activity')
    AND entity_kind = 'organisation' GROUP BY entity
),
-- On its 28th a month's windows hold exactly twelve and three months.
activity_window AS (
  SELECT DISTINCT org_id, try_strptime(ym || '-28', '%Y-%m-%d')::DATE AS until, until - 365 AS since
  FROM org_month SEMI JOIN scored USING (org_id)
),
{activity},
-- An organisation's newest month has the live score.
indexed AS (
  SELECT m.org_id, m.ym,
    m.first_day = max(m.first_day) FILTER (m.first_day <= s.scored_on) OVER (PARTITION BY m.org_id) AS is_newest,
    CASE WHEN is_newest THEN s.score ELSE i.idx END AS idx
  FROM activity_month m
  JOIN activity_index i ON i.org_id = m.org_id AND i.until = m.first_day + 27
  JOIN scored s ON s.org_id = m.org_id
),
-- An organisation that has not reported a month yet is ranked in it by its live score, unless it has closed.
ranked AS (
  SELECT *, rank() OVER (PARTITION BY ym ORDER BY idx DESC) AS place
  FROM (
    SELECT org_id, ym, idx FROM indexed
    UNION ALL
    SELECT NULL, later.ym, i.idx
    FROM indexed i
    JOIN (SELECT DISTINCT ym FROM indexed WHERE is_newest) later ON later.ym > i.ym
    ANTI JOIN hearth.civil.organisation o ON o.org_id = i.org_id AND o.status = 'closed'
    WHERE i.is_newest
  )
),
-- The history has each row as its department sent it. A value that was sent stays.
loaded AS (
  SELECT key, arg_max_null(cells, (log_index, seq)) AS cells
  FROM hearth.civil.register_history WHERE register = 'org_month' GROUP BY key
),
filled AS (
  SELECT r.org_id, r.ym,
    coalesce(TRY_CAST(l.cells->>'activity_idx' AS DOUBLE), r.idx) AS activity_idx,
    coalesce(TRY_CAST(l.cells->>'rank' AS BIGINT), r.place) AS rank,
    coalesce(TRY_CAST(l.cells->>'dormant_p' AS DOUBLE), round(1 / (1 + exp(25 * (least(r.idx, 1) - 0.13))), 9)) AS dormant_p
  FROM ranked r JOIN loaded l ON l.key = r.org_id || '|' || r.ym
)
UPDATE hearth.civil.org_month AS m
SET activity_idx = f.activity_idx, rank = f.rank, dormant_p = f.dormant_p
FROM filled f
WHERE m.org_id = f.org_id AND m.ym = f.ym
  AND (m.activity_idx, m.rank, m.dormant_p) IS DISTINCT FROM (f.activity_idx, f.rank, f.dormant_p)
