{person},
entitled AS (
  -- The open rows of v_entitlement, without its sorting.
  SELECT resident_key, policy_id FROM entitlement WHERE ts < utc_time($on_day::DATE + 1)
  GROUP BY resident_key, policy_id HAVING arg_max("match", log_index) = 'full'
),
registered AS (
  SELECT resident_key, policy_id, coalesce(period, '') AS period, is_paid AND coalesce(state = 'paid', true) AS is_paid
  FROM v_payment WHERE $on_day::DATE < local_day() AND NOT has_ended
),
-- On a past day: that month's rows, the register's earlier ones, and the applications as they stood.
granted AS (
  SELECT resident_key, policy_id, is_paid FROM v_grant WHERE $on_day::DATE >= local_day()
  UNION ALL
  SELECT resident_key, policy_id, bool_or(is_paid) FROM (
    SELECT r.resident_key, r.policy_id, r.is_paid FROM registered r
    LEFT JOIN subsidy s ON s.resident_key = r.resident_key AND s.policy_id = r.policy_id AND coalesce(s.period, '') = r.period
    WHERE r.period = strftime($on_day::DATE, '%Y-%m') OR r.period < strftime($on_day::DATE, '%Y-%m') AND s.resident_key IS NOT NULL
    UNION ALL
    SELECT arg_max(resident_key, seq), policy_id, arg_max(to_state, seq) = 'granted' FROM benefit_claim
    WHERE $on_day::DATE < local_day() AND coalesce(ts < utc_time($on_day::DATE + 1), true)
    GROUP BY claim_id, policy_id HAVING arg_max(to_state, seq) IN ('waiting', 'granted', 'held'))
  GROUP BY resident_key, policy_id
),
-- Of other policies nobody knows who is entitled.
matched_policy AS (
  SELECT policy_id FROM v_policy WHERE has_text AND $on_day::DATE >= local_day()
  UNION SELECT policy_id FROM entitlement WHERE ts < utc_time($on_day::DATE + 1)
),
{policy_names},
-- The newest text in force. A text stands in the first step that has it.
texts AS (
  SELECT policy_id, regexp_matches(text, '(?m)^[^#\n]*\bpays\s*=\s*.(year|once)') AS is_yearly,
    regexp_matches(text, '(?m)^\s*\W?for\W?\s*=\s*.household') AS is_shared
  FROM (
    SELECT s.policy_id, arg_max(t.text, s.seq) AS text
    FROM policy_text s JOIN policy_text t ON t.digest = s.digest AND t.text <> ''
    WHERE s.state = 'in_force' GROUP BY s.policy_id)
),
each_resident AS (
  SELECT coalesce(e.policy_id, g.policy_id) AS policy_id, p.resident_key, left(p.street_key, 9) AS street,
    coalesce(CASE WHEN t.is_shared THEN 'household ' || nullif(p.household_key, '') END, p.resident_key) AS beneficiary,
    e.resident_key IS NOT NULL AS is_entitled, g.resident_key IS NOT NULL AS has_asked, coalesce(g.is_paid, false) AS is_paid
  FROM entitled e
  FULL JOIN granted g ON g.resident_key = e.resident_key AND g.policy_id = e.policy_id
  JOIN person p ON p.resident_key = coalesce(e.resident_key, g.resident_key)
  LEFT JOIN texts t ON t.policy_id = coalesce(e.policy_id, g.policy_id)
  WHERE $policy = '' OR coalesce(e.policy_id, g.policy_id) = $policy
),
-- A household's grant reaches all its members.
each AS (
  FROM each_resident WHERE beneficiary = resident_key
  UNION ALL
  SELECT * REPLACE (bool_or(has_asked) OVER together AS has_asked, bool_or(is_paid) OVER together AS is_paid)
  FROM each_resident WHERE beneficiary <> resident_key WINDOW together AS (PARTITION BY policy_id, beneficiary)
)
