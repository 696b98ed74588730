{person},
-- Projects each `measure (name, quantity, age, weight)`, which the report defines before this.
-- A Gompertz-Makeham hazard for the year before and after the day: see reports/planning/README.md.
schedule AS (
  SELECT sex, age, CASE WHEN $rounding::BIGINT = 1 THEN age ELSE least(age // 5, 17) END AS band,
    least(0.0007 + at_60 * exp(0.1 * (age - 60)), 0.7) AS last_hazard,
    least(0.0007 + at_60 * exp(0.1 * (age - 59)), 0.7) AS hazard,
    CASE WHEN sex = 'F' AND age BETWEEN 15 AND 49 THEN exp(-(((age - 28) / 5.5) ^ 2) / 2) ELSE 0 END AS fertile,
    0.8 ^ greatest(age - 85, 0) AS usual
  FROM (VALUES ('M', 0.00979), ('F', 0.00546)) s(sex, at_60), range(101) a(age)
),
registered AS MATERIALIZED (
  SELECT coalesce(street_key, '') AS code, sex, CASE WHEN age BETWEEN 0 AND 120 THEN least(age, 100) END AS years,
    count(*) AS people
  FROM person GROUP BY ALL
),
-- A census cohort is spread over its ages as a stationary population is, and over the streets as their registered
-- residents are.
surviving AS (
  SELECT age AS years, exp(-sum(avg(last_hazard)) OVER (ORDER BY age)) AS share FROM schedule GROUP BY age
),
census AS MATERIALIZED (
  SELECT years, CASE WHEN count(*) = 1 THEN sum(people) ELSE error('census has an age twice') END AS people FROM (
    SELECT years, n[3] * share / sum(share) OVER (PARTITION BY n) AS people FROM (
      SELECT TRY_CAST(regexp_split_to_array(part, '[-:：]') AS BIGINT[]) AS given,
        CASE WHEN len(given) = 3 AND given[2] BETWEEN given[1] AND 100 AND given[3] >= 0 THEN given
          ELSE error('write census as 50-54:31200,55-59:29800, with ages up to 100') END AS n
      FROM (SELECT unnest(regexp_extract_all($census::VARCHAR, '[^,，;； ]+')) AS part))
    JOIN surviving ON years BETWEEN n[1] AND n[2])
  GROUP BY years
),
tally AS MATERIALIZED (
  FROM registered ANTI JOIN census USING (years)
  UNION ALL
  SELECT code, NULL, years, round(people * part)::BIGINT
  FROM census, (SELECT code, sum(people) / sum(sum(people)) OVER () AS part FROM registered GROUP BY code)
),
area AS (
  SELECT code, sum(people) AS residents, coalesce(sum(people) FILTER (years IS NULL), 0) >= $rounding::BIGINT AS lacks_ages
  FROM tally GROUP BY code HAVING count(years) > 0 AND sum(people) >= $rounding::BIGINT
),
-- A register that begins at an age has hardly anybody below it. If it also has their households, there is a step at 60
-- that is too steep for chance.
edge AS (
  SELECT code, max(age) AS age FROM (
    SELECT code, age, sum(people) AS everybody, coalesce(sum(people) FILTER (years < age), 0) AS younger,
      coalesce(sum(people) FILTER (years BETWEEN age - 5 AND age - 1), 0) AS below,
      coalesce(sum(people) FILTER (years BETWEEN age AND age + 4), 0) AS above
    FROM registered, (VALUES (60), (65), (70), (80)) e(age) WHERE years IS NOT NULL GROUP BY code, age)
  WHERE everybody >= 10
    AND (younger < everybody / 10 OR age = 60 AND below < above / 2 AND above - below > 2 * sqrt(above + below))
  GROUP BY code
),
-- The oldest age that neither the register nor the census has.
lacking AS (
  SELECT e.code, max(n.years) AS oldest FROM edge e JOIN range(80) n(years) ON n.years < e.age
  WHERE n.years NOT IN (SELECT years FROM census) GROUP BY e.code
),
-- Rounding comes first, so that no choice of assumptions reveals more than the rounded counts. Unknown sex is half each.
banded AS (
  SELECT t.code, s.sex, s.band, sum(CASE WHEN t.sex = s.sex THEN t.people WHEN t.sex IS NULL THEN t.people / 2 END) AS people
  FROM tally t JOIN schedule s ON s.age = t.years GROUP BY ALL
),
cohort AS (
  SELECT a.code, s.sex, s.age, s.hazard, s.last_hazard, s.fertile / sum(s.fertile) OVER (PARTITION BY a.code) AS fertile,
    CASE WHEN $rounding::BIGINT = 1 THEN coalesce(b.people, 0)
      ELSE floor(coalesce(b.people, 0) / $rounding::BIGINT) * $rounding::BIGINT + ($rounding::BIGINT - 1) / 2 END
      * s.usual / sum(s.usual) OVER (PARTITION BY a.code, s.sex, s.band) AS people
  FROM area a CROSS JOIN schedule s LEFT JOIN banded b ON b.code = a.code AND b.sex = s.sex AND b.band = s.band
),
deceased AS (
  SELECT coalesce(street, '') AS code, count(*) // $rounding::BIGINT * $rounding::BIGINT + ($rounding::BIGINT - 1) / 2 AS deaths
  FROM v_person
  WHERE died > $on_day::DATE - 365 AND died <= $on_day::DATE
    AND ($region = '' OR community IN (SELECT community FROM v_grid WHERE in_region(community, $region)))
  GROUP BY ALL HAVING count(*) >= 10 AND max(died) - min(died) >= 270
),
-- Indirect standardisation, shrunk towards the table by 25 deaths. Implausibly few mean an incomplete register.
calibrated AS (
  SELECT c.code, CASE WHEN m.deaths >= 0.4 * c.deaths THEN least((m.deaths + 25) / (c.deaths + 25), 3) END AS ratio
  FROM (SELECT code, sum(people * (exp(last_hazard) - 1)) AS deaths FROM cohort GROUP BY code) c
  LEFT JOIN deceased m ON m.code = c.code
),
rated AS (
  SELECT c.code, list(c.people ORDER BY c.sex DESC, c.age) AS people,
    list(c.hazard * coalesce(k.ratio, 1) * $mortality::BIGINT / 100 ORDER BY c.sex DESC, c.age) AS mortality,
    list(c.fertile * $fertility::BIGINT / 100 ORDER BY c.sex DESC, c.age) AS fertility,
    list(CASE WHEN c.age < 60 THEN $migration::BIGINT ELSE $older_migration::BIGINT END / 1000 ORDER BY c.sex DESC, c.age) AS migration
  FROM cohort c JOIN calibrated k ON k.code = c.code GROUP BY c.code
),
projected AS MATERIALIZED (
  SELECT r.code, m.name, project_population(r.people, r.mortality, r.fertility, r.migration, list_concat(m.weights, m.weights),
    [15 * $uncertainty::BIGINT / 1e4, 25 * $uncertainty::BIGINT / 1e4, 3 * $uncertainty::BIGINT / 1e5], $improvement::BIGINT / 1000,
    CASE WHEN $until_year >= year($on_day::DATE) THEN $until_year - year($on_day::DATE)
      ELSE error('until_year is before on_day') END, m.quantity) AS years
  FROM rated r, (SELECT name, quantity, list(weight::DOUBLE ORDER BY age) AS weights FROM measure GROUP BY name, quantity) m
),
yearly AS (
  SELECT code, name, year($on_day::DATE) + generate_subscripts(years, 1) - 1 AS year, unnest(years) AS n FROM projected
),
-- The squared 80 % margin that rounding adds to a street's first year. Later years keep it, as an approximation.
blurred AS (
  SELECT name, 1.2816 ^ 2 * sum(weight ^ 2) * ($rounding::BIGINT ^ 2 - 1) / 12 AS blur
  FROM (SELECT m.name, avg(m.weight * (m.quantity = 'living')::INT) AS weight
        FROM measure m JOIN schedule s ON s.age = m.age GROUP BY m.name, s.sex, s.band)
  GROUP BY name
),
-- A year is unknown once a lacking cohort has reached an age that the measure counts.
youngest AS (
  SELECT name, CASE WHEN quantity = 'births' THEN -1 ELSE min(age) FILTER (weight > 0) END AS age
  FROM measure GROUP BY name, quantity
),
estimate AS (
  SELECT CASE WHEN $per = 'street' THEN y.code ELSE '' END AS part, y.name, y.year, sum(n.expected) AS mean,
    sqrt(sum(n.chance ^ 2 + blur) + sum(n.rates) ^ 2) AS margin,
    bool_or(l.oldest + y.year - year($on_day::DATE) >= f.age AND (y.year > year($on_day::DATE) OR f.age < 0)) AS is_unknown,
    CASE WHEN is_unknown THEN [NULL, NULL, NULL]
      ELSE [round(mean), round(greatest(mean - margin, 0)), round(mean + margin)] END::BIGINT[] AS value
  FROM yearly y JOIN blurred b ON b.name = y.name JOIN youngest f ON f.name = y.name LEFT JOIN lacking l ON l.code = y.code
  GROUP BY part, y.name, y.year
),
described AS (
  SELECT CASE WHEN $per = 'street' THEN a.code ELSE '' END AS part, sum(a.residents)::BIGINT AS residents,
    min(coalesce(r.name, nullif(a.code, ''))) FILTER ($per = 'street') AS street,
    list_concat(CASE WHEN bool_or(k.ratio IS NULL) THEN ['reference_mortality'] ELSE [] END,
      CASE WHEN count(l.oldest) > 0 THEN ['older_only'] ELSE [] END,
      CASE WHEN bool_or(a.lacks_ages) THEN ['ages_missing'] ELSE [] END) AS notes
  FROM area a JOIN calibrated k ON k.code = a.code LEFT JOIN lacking l ON l.code = a.code
  LEFT JOIN region r ON r.code12 = a.code GROUP BY part
),
-- `v[measure]` is the expected value and the two ends of its 80 % interval.
outlook AS MATERIALIZED (
  SELECT nullif(d.part, '') AS code, d.street, d.residents, d.notes, e.year, e.v
  FROM (SELECT part, year, map(list(name ORDER BY name), list(value ORDER BY name)) AS v FROM estimate GROUP BY part, year) e
  JOIN described d ON d.part = e.part
)
