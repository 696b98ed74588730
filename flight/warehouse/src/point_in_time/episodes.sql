,
hearth_episode_ask AS MATERIALIZED ({features}),
hearth_episode_case AS MATERIALIZED (
    SELECT a.ask, a.n, c.raised_us, c.us, c.dismissed_us, c.of_rule
    FROM hearth_episode_ask AS a
    JOIN ({cases}) AS c(kind, ask, raised_us, us, dismissed_us, of_rule) ON c.ask = a.ask AND c.kind = a.kind
    WHERE a.has_cases AND c.raised_us >= a.start_us),
hearth_episode_alarm AS (
    SELECT a.ask, a.n, e.us
    FROM hearth_episode_ask AS a JOIN hearth_own AS e ON e.entity = a.entity AND e.kind = a.kind
    WHERE e.micros > 0 AND e.us BETWEEN a.start_us AND a.at_us AND e.got_us <= epoch_us(a.known)
    UNION
    SELECT ask, n, us FROM hearth_episode_case WHERE dismissed_us IS NULL AND of_rule = 0 AND us > 0),
hearth_episode AS (
    SELECT ask, n, min(us) AS first_us, max(us) AS last_us FROM (
        SELECT *, sum(begins) OVER (PARTITION BY ask, n ORDER BY us) AS episode FROM (
            SELECT *, CASE WHEN us - lag(us) OVER (PARTITION BY ask, n ORDER BY us) <= {gap_us} THEN 0 ELSE 1 END AS begins
            FROM hearth_episode_alarm))
    GROUP BY ask, n, episode),
hearth_episodes AS (
    SELECT ask, {columns} FROM (
        SELECT ask, n, 0 AS counted, raised_us FROM hearth_episode_case
        UNION ALL
        SELECT e.ask, e.n, 1, NULL
        FROM hearth_episode AS e LEFT JOIN hearth_episode_case AS c ON c.ask = e.ask AND c.n = e.n
        GROUP BY e.ask, e.n, e.first_us
        HAVING count(c.dismissed_us) FILTER (e.first_us BETWEEN c.us - {gap_us} AND greatest(c.dismissed_us, c.us)) = 0
            OR count(c.us) FILTER (c.dismissed_us IS NULL AND c.us BETWEEN e.first_us AND e.last_us) > 0)
    GROUP BY ask)
