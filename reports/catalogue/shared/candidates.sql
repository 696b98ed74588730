house AS (
  SELECT b.building_id, g.grid_id, g.community, b.lon, b.lat, coalesce(p.people, 0) AS people
  FROM building b LEFT JOIN v_grid g ON g.grid_id = b.grid_id
  LEFT JOIN (SELECT building_id, count(*) AS people FROM person WHERE age >= $min_age GROUP BY building_id) p
    ON p.building_id = b.building_id
  WHERE b.lon IS NOT NULL AND b.lat IS NOT NULL AND ($region = '' OR in_region(g.community, $region))
),
-- With rounding, a grid's rounded count is spread evenly over its buildings, so moving a candidate reveals nothing but
-- that count. `fewest` and `most` are the bounds of the whole grid.
spread AS (
  SELECT building_id, community, lon, lat, CASE WHEN $rounding::BIGINT = 1 THEN building_id ELSE coalesce(grid_id, '') END AS unit,
    count(*) OVER (PARTITION BY unit) AS buildings,
    (sum(people) OVER (PARTITION BY unit))::BIGINT // $rounding::BIGINT * $rounding::BIGINT AS fewest,
    fewest + $rounding::BIGINT - 1 AS most, CASE WHEN fewest > 0 THEN (fewest + most) / 2 / buildings ELSE 0 END AS heads
  FROM house
),
typed AS (
  SELECT DISTINCT entry, string_split(entry, ':') AS part
  FROM (SELECT unnest(string_split(replace($candidates, '：', ':'), ',')) AS entry) WHERE entry <> ''
),
parsed AS (
  SELECT t.entry, t.part[1] AS name, coalesce(s.lon, try_cast(t.part[2] AS DOUBLE)) AS lon,
    coalesce(s.lat, try_cast(t.part[3] AS DOUBLE)) AS lat,
    try_cast(t.part[4] AS BIGINT) AS capacity, try_cast(t.part[5] AS BIGINT) AS cost,
    s.key IS NOT NULL OR regexp_full_match(t.entry, '[^:]+(:-?[0-9.]+){2}(:[0-9]{1,6}(:[0-9]{1,9})?)?') AS is_valid
  FROM typed t LEFT JOIN spot s ON replace(s.key, 'organisation:', '') = t.entry
),
given AS (
  SELECT name, lon, lat, capacity, cost FROM parsed
  WHERE CASE WHEN (SELECT count(*) FROM typed) > 2000 THEN error('candidates: pass at most 2000')
    WHEN is_valid AND abs(lon) <= 180 AND abs(lat) <= 90 THEN true
    ELSE error('candidates: ' || entry || ' is neither NAME:LON:LAT[:CAPACITY[:YUAN]] nor the key of a place with coordinates') END
)
