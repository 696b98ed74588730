-- Made anew at each start. $live stands for the number by which this process knows its live tables.

CREATE OR REPLACE VIEW hearth.civil.feature_current AS SELECT * FROM hearth_live_features($live, '{}');
CREATE OR REPLACE VIEW hearth.civil.node_status AS SELECT * FROM hearth_live_nodes($live);
CREATE OR REPLACE VIEW hearth.civil.feed_status AS SELECT * FROM hearth_live_feeds($live);
CREATE OR REPLACE VIEW hearth.civil.model_drift AS SELECT * FROM hearth_live_drift($live);
CREATE OR REPLACE VIEW hearth.civil.model_groups AS SELECT * FROM hearth_live_groups($live);
CREATE OR REPLACE VIEW hearth.civil.model_calibration AS SELECT * FROM hearth_live_calibration($live);
CREATE OR REPLACE MACRO hearth.civil.portrait(resident) AS TABLE
    SELECT unnest(hearth_portrait) FROM (SELECT hearth_live_portrait($live, '', resident) AS hearth_portrait)
    WHERE hearth_portrait.resident_key IS NOT NULL;

-- The local day of a time, or today's; local_time and utc_time are in src/database/zone.rs. What has
-- run out today is in no view below but v_timeline, which is the past.
CREATE OR REPLACE MACRO hearth.civil.local_day() AS hearth.civil.local_time(make_timestamp(epoch_us(now())))::DATE,
    (ts) AS hearth.civil.local_time(ts)::DATE;
-- The start of a time's bin, as in PostgreSQL and DataFusion. Grafana groups by it. In bins of months, time_bucket
-- ignores where in its month the origin lies.
CREATE OR REPLACE MACRO hearth.civil.date_bin(stride, ts) AS
    time_bucket(stride::INTERVAL, ts::TIMESTAMP, TIMESTAMP '1970-01-01'),
    (stride, ts, origin) AS time_bucket(stride::INTERVAL,
        ts::TIMESTAMP - (origin::TIMESTAMPTZ::TIMESTAMP - date_trunc('month', origin::TIMESTAMPTZ::TIMESTAMP)::TIMESTAMP),
        date_trunc('month', origin::TIMESTAMPTZ::TIMESTAMP)::TIMESTAMP)
    + (origin::TIMESTAMPTZ::TIMESTAMP - date_trunc('month', origin::TIMESTAMPTZ::TIMESTAMP)::TIMESTAMP);
-- Years lived, as an age is counted. A birth that is known to the month only is on its first day.
CREATE OR REPLACE MACRO hearth.civil.whole_years(born, until) AS
    year(until) - year(born) - (month(until) * 32 + day(until) < month(born) * 32 + day(born))::INT;
-- The newest score is the one that was stored last, also if its value is NULL. Within one log entry, `place` decides:
-- `seq` of `score`, or `ts` of `risk_score`.
CREATE OR REPLACE MACRO hearth.civil.newest_score(figure, log_index, place) AS arg_max_null(figure, (log_index, place));

CREATE OR REPLACE VIEW hearth.civil.sensor_sample AS
SELECT p.source, p.event_id, p.device_id, p.dwelling_id,
       p.ts + to_microseconds(unnest(range(p.samples)) * p.interval_us) AS ts,
       unnest(p.x) / 1e6 AS x, unnest(p.y) / 1e6 AS y, unnest(p.z) / 1e6 AS z, p.recv_ts, p.log_index
FROM hearth.civil.sample_packet p;

-- Digits say where a region lies, unless region_path has it. Its columns are renamed so that they capture no argument.
CREATE OR REPLACE MACRO hearth.civil.current_region(code) AS coalesce(
    (SELECT hearth_current FROM hearth.civil.region_path AS hearth_path(hearth_code, hearth_current, _3, _4, _5)
     WHERE hearth_code = code), code);
CREATE OR REPLACE MACRO hearth.civil.street_of(code) AS coalesce(
    (SELECT hearth_street FROM hearth.civil.region_path AS hearth_path(hearth_code, _2, hearth_street, _4, _5)
     WHERE hearth_code = code), rpad(nullif(left(code, 9), ''), 12, '0'));
CREATE OR REPLACE MACRO hearth.civil.district_of(code) AS coalesce(
    (SELECT hearth_district FROM hearth.civil.region_path AS hearth_path(hearth_code, _2, _3, hearth_district, _5)
     WHERE hearth_code = code), rpad(nullif(left(code, 6), ''), 12, '0'));
-- A scope is the beginning of a code, such as the nine digits of a street. A whole code loses its zeros.
CREATE OR REPLACE MACRO hearth.civil.in_region(code, scope) AS coalesce(list_contains(
    (SELECT hearth_scopes FROM hearth.civil.region_path AS hearth_path(hearth_code, _2, _3, _4, hearth_scopes)
     WHERE hearth_code = code), regexp_replace(scope, '^(?:(..)0{10}|(.{4})0{8}|(.{6})0{6}|(.{9})000)$', '\1\2\3\4')),
    starts_with(code, regexp_replace(scope, '^(?:(..)0{10}|(.{4})0{8}|(.{6})0{6}|(.{9})000)$', '\1\2\3\4')));

CREATE OR REPLACE VIEW hearth.civil.v_region AS
SELECT r.code12, r.name, hearth.civil.current_region(r.code12) AS "current",
       CASE WHEN NOT ends_with(r.code12, '000000') THEN hearth.civil.street_of(r.code12) END AS street,
       CASE WHEN NOT ends_with(r.code12, '00000000') THEN hearth.civil.district_of(r.code12) END AS district, o.geojson
FROM hearth.civil.region r LEFT JOIN hearth.civil.region_outline o ON o.code12 = r.code12;

-- Grids are optional: a region that a building names in the place of one counts as one grid.
CREATE OR REPLACE VIEW hearth.civil.v_grid AS
SELECT g.grid_id, hearth.civil.current_region(g.community) AS community, g.leader_key, g.households
FROM (
    SELECT grid_id, community, leader_key, households FROM hearth.civil.grid
    UNION ALL
    SELECT b.grid_id, b.grid_id, NULL, NULL
    FROM (SELECT DISTINCT grid_id FROM hearth.civil.building) b ANTI JOIN hearth.civil.grid USING (grid_id)
    WHERE regexp_full_match(b.grid_id, '[0-9]{12}') AND NOT ends_with(b.grid_id, '000')
       OR b.grid_id IN (SELECT code12 FROM hearth.civil.region)) g;

CREATE OR REPLACE VIEW hearth.civil.v_dwelling AS
SELECT d.dwelling_id, b.building_id, g.grid_id, g.community, g.street, d.floor, b.lift, d.unit_no, d.room_no, b.addr_code
FROM hearth.civil.dwelling d
LEFT JOIN hearth.civil.building b ON b.building_id = d.building_id
LEFT JOIN (SELECT grid_id, community, hearth.civil.street_of(community) AS street FROM hearth.civil.v_grid) g
    ON g.grid_id = b.grid_id;

CREATE OR REPLACE VIEW hearth.civil.v_home AS
SELECT d.dwelling_id, d.building_id, d.grid_id, d.community, d.street,
       coalesce(nullif(a.text, ''), rtrim(regexp_replace(
           CASE WHEN regexp_matches(d.addr_code, '[^!-~]') THEN d.addr_code END, '[0-9A-Za-z]$', '\0 ') || concat(
           regexp_replace(d.unit_no, '[0-9A-Za-z]$', '\0单元'), regexp_replace(d.room_no, '[0-9A-Za-z]$', '\0室')), ' '))
       AS address
FROM hearth.civil.v_dwelling d LEFT JOIN hearth.civil.address a ON a.dwelling_id = d.dwelling_id;

-- The dictionary's spellings of a status and of a living arrangement. trim is slow, and is skipped for plain codes.
CREATE OR REPLACE MACRO hearth.internal.departure(word) AS CASE
    WHEN lower(trim(word)) IN ['deceased', 'dead', 'died', '死亡', '已故', '去世', '亡故', '已死亡', '已去世', '身故'] THEN 'deceased'
    WHEN lower(trim(word)) IN ['moved', 'moved away', 'moved_away', 'moved_out', 'left', '迁出', '已迁出', '搬离'] THEN 'moved' END;
CREATE OR REPLACE MACRO hearth.internal.arrangement(word) AS CASE
    WHEN word IN ('alone', 'couple', 'pure_elder') THEN word WHEN starts_with(word, 'with_') THEN 'other'
    WHEN word = '' THEN 'unstated'
    WHEN lower(trim(word)) IN ['alone', 'lives alone', 'living alone', '独居', '独居老人', '独居户', '独自居住', '单独居住', '一人居住'] THEN 'alone'
    WHEN lower(trim(word)) IN ['couple', 'with partner', 'with spouse', '夫妻同住', '与配偶同住', '与配偶居住', '仅与配偶同住',
                  '夫妻二人居住', '老年夫妻'] THEN 'couple'
    WHEN lower(trim(word)) IN ['pure_elder', 'pure elder', 'all are 60 or older', '纯老家庭', '纯老', '纯老户', '纯老年人家庭',
                  '全老家庭', '与老人同住'] THEN 'pure_elder'
    WHEN lower(trim(word)) IN ['', 'not stated', 'unknown', '未说明', '未知', '不详'] THEN 'unstated' ELSE 'other' END;
-- Whether the last of those registered in a home lives alone. A roster lists only the old: a larger household has others.
CREATE OR REPLACE MACRO hearth.internal.is_left_alone(stated, size, registered) AS
    stated = 'couple' OR stated IN ('unstated', 'pure_elder') AND coalesce(size <= registered, true);

CREATE OR REPLACE VIEW hearth.civil.v_departure AS
SELECT resident_key, household_id, died, dead_since, gone_since FROM (
    SELECT r.resident_key, r.household_id, hearth.internal.departure(r.status) AS cause,
           least(r.death_date, c.first_day) AS died,
           CASE WHEN c.resident_key IS NOT NULL OR cause = 'deceased'
                THEN least(coalesce(died, DATE '1900-01-01'), hearth.civil.local_day()) ELSE died END AS dead_since,
           CASE WHEN cause = 'moved' THEN DATE '1900-01-01' ELSE dead_since END AS gone_since
    FROM hearth.civil.resident r
    LEFT JOIN (SELECT resident_key, min(coalesce(died, cremated)) AS first_day FROM hearth.civil.death_case
               GROUP BY resident_key) c ON c.resident_key = r.resident_key
    WHERE r.status <> 'living' OR r.death_date IS NOT NULL OR c.resident_key IS NOT NULL)
WHERE gone_since IS NOT NULL;

-- Who is alive, lives here and lives alone. `registers::Population` is the same in the state, and test_population.py
-- holds them equal, with every spelling of the dictionary.
CREATE OR REPLACE VIEW hearth.civil.v_person AS
-- Few are gone, so only their homes are counted.
WITH reported AS MATERIALIZED (FROM hearth.civil.v_departure),
bereft AS (
    SELECT nullif(h.dwelling_id, '') AS flat, CASE WHEN coalesce(h.dwelling_id, '') = '' THEN g.household_id END AS unhoused,
           count(*) AS departed, max(g.gone_since, 2) AS last_days
    FROM reported g LEFT JOIN hearth.civil.household h ON h.household_id = g.household_id
    WHERE g.household_id <> '' GROUP BY 1, 2),
-- The households in homes of several people, and the day from which only one person was left.
emptied AS (
    SELECT r.household_id, any_value(b.departed) AS departures, count(*) AS members,
           (sum(count(*)) OVER (PARTITION BY b.flat, b.unhoused))::BIGINT AS registered, any_value(b.last_days) AS last_days
    FROM bereft b LEFT JOIN hearth.civil.household h ON h.dwelling_id = b.flat
    JOIN hearth.civil.resident r ON r.household_id = coalesce(h.household_id, b.unhoused)
    GROUP BY r.household_id, b.flat, b.unhoused QUALIFY registered BETWEEN 2 AND departures + 1),
member AS (
    SELECT r.resident_key, r.name_mask, r.sex, r.birth_ym, r.household_id, h.dwelling_id, h.size,
           coalesce(nullif(r.living, ''), h.type, '') AS sent, CASE WHEN r.living <> '' THEN r.as_of ELSE h.as_of END AS sent_ts
    FROM hearth.civil.resident r LEFT JOIN hearth.civil.household h ON h.household_id = r.household_id),
judged AS (
    SELECT m.resident_key, m.name_mask, m.sex, m.birth_ym, m.household_id, m.dwelling_id, g.died, g.dead_since, g.gone_since,
           hearth.internal.arrangement(m.sent) AS stated, e.since AS last_since, e.registered,
           -- A widow who is registered as living alone did not while her husband lived, unless the entry is of that time.
           CASE WHEN stated = 'alone' THEN
                    CASE WHEN e.members > 1 THEN least(e.since, hearth.civil.local_day(m.sent_ts)) ELSE DATE '1900-01-01' END
                WHEN e.since IS NULL OR g.gone_since <= e.since OR g.gone_since > hearth.civil.local_day() THEN NULL
                WHEN hearth.internal.is_left_alone(stated, m.size, e.registered) THEN e.since END AS alone_since
    FROM member m
    LEFT JOIN reported g ON g.resident_key = m.resident_key
    LEFT JOIN (
        SELECT household_id, registered, members,
               least(last_days[2 - registered + departures], hearth.civil.local_day()) AS since
        FROM emptied) e ON e.household_id = m.household_id)
SELECT j.resident_key, j.name_mask,
       CASE WHEN j.sex IN ('M', 'm', 'male', '男', '1') THEN 'M' WHEN j.sex IN ('F', 'f', 'female', '女', '2') THEN 'F' END AS sex,
       coalesce(CASE WHEN j.birth_ym LIKE '____-__' THEN TRY_CAST(j.birth_ym || '-01' AS DATE) END,
                try_strptime(j.birth_ym, ['%Y-%m', '%Y-%m-%d', '%Y%m%d', '%Y%m'])::DATE) AS born,
       j.household_id, j.dwelling_id, w.building_id, w.grid_id, w.community, w.street, w.floor, w.lift, w.unit_no, w.room_no,
       j.died, coalesce(j.dead_since > hearth.civil.local_day(), true) AS is_alive,
       coalesce(j.gone_since > hearth.civil.local_day(), true) AS lives_here,
       lives_here AND CASE WHEN j.alone_since IS NOT NULL THEN true WHEN j.stated <> 'unstated' THEN false END AS lives_alone,
       j.gone_since, j.alone_since, j.last_since, j.registered AS last_of
FROM judged j LEFT JOIN hearth.civil.v_dwelling w ON w.dwelling_id = j.dwelling_id;

CREATE OR REPLACE VIEW hearth.civil.v_population AS
SELECT resident_key, household_id, dwelling_id, community, street, died, is_alive, lives_here, lives_alone,
       gone_since, alone_since
FROM hearth.civil.v_person;

-- In the views below a row holds from `since` to the day before `until`.

-- The successive households and homes of those whose entry has changed. A version holds from its `as_of`, or else from
-- its arrival. The dictionary classes this view itself, since it has none of the history's sensitive cells.
CREATE OR REPLACE VIEW hearth.civil.v_home_history AS
WITH versions AS NOT MATERIALIZED (
    SELECT register, key, log_index, seq, recv_ts, cells FROM hearth.civil.register_history
    WHERE register IN ('resident', 'household')),
-- Departments send whole registers again. A row that differs only in `as_of`, its first cell, is not parsed.
revised AS (
    SELECT key FROM (
        SELECT key, hash(CASE WHEN starts_with(cells, '{"as_of":') THEN substr(cells, 26) ELSE cells END) AS content
        FROM versions SEMI JOIN (SELECT key FROM versions GROUP BY key HAVING count(*) > 1) USING (key))
    GROUP BY key HAVING min(content) <> max(content)),
parsed AS (
    SELECT register, key, log_index, seq, recv_ts, TRY(from_json(cells,
        '{"household_id":"VARCHAR","dwelling_id":"VARCHAR","living":"VARCHAR","type":"VARCHAR","status":"VARCHAR","size":"BIGINT","as_of":"BIGINT"}')) AS c
    FROM versions SEMI JOIN revised USING (key) WHERE cells IS NOT NULL),
changed AS (
    SELECT register, key, log_index, seq, hearth.civil.local_day(make_timestamp(least(c.as_of, epoch_us(recv_ts)))) AS held,
           nullif(coalesce(c.dwelling_id, c.household_id), CASE WHEN register = 'household' THEN key ELSE '' END) AS parent,
           coalesce(c.living, c.type) AS living, c.status AS status, c.size AS size
    FROM parsed
    QUALIFY (parent, living, status, size) IS DISTINCT FROM
        lag((parent, living, status, size)) OVER (PARTITION BY register, key ORDER BY log_index, seq)),
-- A household or home that was filled in later is no move.
spell AS MATERIALIZED (
    SELECT register, key, living, status, size, last_value(parent IGNORE NULLS) OVER newer AS parent,
           CASE WHEN lead(held) OVER newer IS NULL THEN DATE '1900-01-01' ELSE min(held) OVER newer END AS since,
           coalesce(min(held) OVER (newer ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING), DATE '9999-12-31') AS until
    FROM changed WINDOW newer AS (PARTITION BY register, key ORDER BY log_index DESC, seq DESC)
    QUALIFY since < until AND (since > DATE '1900-01-01' OR until < DATE '9999-12-31')),
member AS (
    SELECT key, parent, living, status, since, until FROM spell WHERE register = 'resident'
    UNION ALL
    SELECT resident_key, household_id, living, status, DATE '1900-01-01', DATE '9999-12-31' FROM hearth.civil.resident r
    SEMI JOIN (SELECT key FROM spell WHERE register = 'household') h ON h.key = r.household_id
    ANTI JOIN (SELECT key FROM spell WHERE register = 'resident') own ON own.key = r.resident_key)
SELECT m.key AS resident_key, greatest(m.since, s.since) AS since, least(m.until, s.until) AS until, m.parent AS household_id,
       CASE WHEN s.key IS NULL THEN h.dwelling_id ELSE s.parent END AS dwelling_id,
       coalesce(nullif(m.living, ''), CASE WHEN s.key IS NULL THEN h.type ELSE s.living END) AS living,
       CASE WHEN s.key IS NULL THEN h.size ELSE s.size END AS size, m.status
FROM member m
LEFT JOIN (FROM spell WHERE register = 'household') s ON s.key = m.parent AND s.since < m.until AND m.since < s.until
LEFT JOIN hearth.civil.household h ON h.household_id = m.parent;

-- Superseded classes of assistance and disability certificates, dated as above. The first list that fills a column also
-- holds for the days before it. After that, a blank means that the household or person is not on the list.
CREATE OR REPLACE VIEW hearth.civil.v_status_history AS
WITH versions AS NOT MATERIALIZED (
    SELECT register, key, log_index, seq, recv_ts, cells FROM hearth.civil.register_history
    WHERE register IN ('household', 'resident')),
revised AS (
    SELECT register, key FROM (
        SELECT register, key, hash(if(starts_with(cells, '{"as_of":'), substr(cells, 26), cells)) AS content
        FROM versions WHERE hash(key) IN (SELECT hash(key) FROM versions GROUP BY ALL HAVING count(*) > 1))
    GROUP BY ALL HAVING min(content) <> max(content)),
parsed AS MATERIALIZED (
    SELECT register, key, log_index, seq, c, make_timestamp(least(c.as_of, epoch_us(recv_ts))) AS ts
    FROM (
        SELECT *, TRY(from_json(cells,
            '{"assist_class":"VARCHAR","disab_type":"VARCHAR","disab_level":"BIGINT","as_of":"BIGINT"}')) AS c
        FROM versions SEMI JOIN revised USING (register, key) WHERE cells <> '')),
first_list AS (
    SELECT register, hearth.civil.local_day(min(coalesce(ts, (SELECT min(recv_ts) FROM versions)))) AS first_day FROM (
        SELECT register, ts FROM parsed WHERE c.assist_class <> '' OR c.disab_level >= 0
        UNION ALL SELECT 'household', as_of FROM hearth.civil.household WHERE assist_class <> ''
        UNION ALL SELECT 'resident', as_of FROM hearth.civil.resident WHERE disab_level >= 0)
    GROUP BY register),
known AS (
    SELECT *, CASE WHEN hearth.civil.local_day(ts) > first_day THEN hearth.civil.local_day(ts) ELSE DATE '1900-01-01' END AS held
    FROM parsed JOIN first_list USING (register))
SELECT register, key, c.assist_class, c.disab_type, c.disab_level,
    CASE WHEN lead(held) OVER newer IS NULL THEN DATE '1900-01-01' ELSE min(held) OVER newer END AS since,
    min(held) OVER (newer ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS until
FROM known WINDOW newer AS (PARTITION BY register, key ORDER BY log_index DESC, seq DESC) QUALIFY since < until
UNION ALL
-- Whoever was registered in a month before the first list has an empty spell on its day: nothing is known before it.
SELECT register, key, NULL, NULL, NULL, first_day, first_day FROM known GROUP BY register, key, first_day
HAVING hearth.civil.local_day(min(ts)) < date_trunc('month', first_day)
   AND bool_or((c.assist_class <> '' OR c.disab_level >= 0) AND hearth.civil.local_day(ts) = first_day);

-- Who lived here on which days, in the household and home of those days. The last row of somebody who is gone may
-- have no days.
CREATE OR REPLACE VIEW hearth.civil.v_residence AS
WITH earlier AS MATERIALIZED (
    SELECT s.resident_key, s.since, s.until, s.household_id, s.dwelling_id, s.size, s.until < DATE '9999-12-31' AS is_past,
           hearth.internal.departure(s.status) AS cause,
           hearth.internal.arrangement(coalesce(s.living, '')) AS stated,
           w.building_id, w.grid_id, w.community, w.street, w.floor, w.lift, w.unit_no, w.room_no
    FROM hearth.civil.v_home_history s LEFT JOIN hearth.civil.v_dwelling w ON w.dwelling_id = s.dwelling_id),
-- The register has no day for a move away, but its history has.
parted AS (
    SELECT household_id, max(until) AS since, max(until) FILTER (is_moved) AS moved FROM earlier
    JOIN (SELECT resident_key, cause = 'moved' AS is_moved FROM earlier WHERE NOT is_past AND cause IS NOT NULL) USING (resident_key)
    WHERE cause IS NULL GROUP BY household_id),
dated AS (
    SELECT p.resident_key, p.name_mask, p.sex, p.born,
           greatest(DATE '1900-01-01', s.since, CASE WHEN p.born <= hearth.civil.local_day() THEN p.born END) AS first_day,
           CASE WHEN s.is_past IS NOT TRUE THEN coalesce(p.gone_since, DATE '9999-12-31')
                WHEN s.cause = 'moved' OR s.cause = 'deceased' AND NOT p.is_alive THEN s.since
                ELSE least(s.until, p.died) END AS end_day,
           CASE WHEN s.is_past THEN s.household_id ELSE p.household_id END AS household_id,
           CASE WHEN s.is_past THEN s.dwelling_id ELSE p.dwelling_id END AS dwelling_id,
           CASE WHEN s.is_past THEN s.building_id ELSE p.building_id END AS building_id,
           CASE WHEN s.is_past THEN s.grid_id ELSE p.grid_id END AS grid_id,
           CASE WHEN s.is_past THEN s.community ELSE p.community END AS community,
           CASE WHEN s.is_past THEN s.street ELSE p.street END AS street,
           CASE WHEN s.is_past THEN s.floor ELSE p.floor END AS floor,
           CASE WHEN s.is_past THEN s.lift ELSE p.lift END AS lift,
           CASE WHEN s.is_past THEN s.unit_no ELSE p.unit_no END AS unit_no,
           CASE WHEN s.is_past THEN s.room_no ELSE p.room_no END AS room_no,
           CASE WHEN p.last_since = DATE '1900-01-01' THEN g.since WHEN p.last_since IS NOT NULL THEN g.moved END AS parted_on,
           CASE WHEN s.is_past IS NOT TRUE THEN CASE WHEN p.alone_since IS NOT NULL THEN greatest(p.alone_since, parted_on) END
                WHEN s.stated = 'alone' THEN CASE WHEN p.alone_since < s.until THEN p.alone_since ELSE s.since END
                WHEN s.household_id = p.household_id AND hearth.internal.is_left_alone(s.stated, s.size, p.last_of)
                    THEN greatest(p.last_since, parted_on) END AS alone_since
    FROM hearth.civil.v_person p
    LEFT JOIN earlier s ON s.resident_key = p.resident_key
    LEFT JOIN parted g ON g.household_id = p.household_id)
SELECT resident_key, first_day AS since, greatest(first_day, end_day) AS until, name_mask, sex, born, household_id, dwelling_id,
       building_id, grid_id, community, street, floor, lift, unit_no, room_no, alone_since
FROM dated;

-- An assessment holds until the next one, or through `valid_to`: 1 able, to 5 completely dependent.
CREATE OR REPLACE VIEW hearth.civil.v_ability AS
SELECT resident_key, "date" AS since,
       least(lead("date") OVER (PARTITION BY resident_key ORDER BY "date", assess_id), valid_to + 1, DATE '9999-12-31') AS until,
       level1_5 AS level
FROM hearth.civil.assessment WHERE level1_5 IS NOT NULL AND "date" IS NOT NULL;

-- Finding nobody at home is no visit, and a department's unknown word leaves it open. Staff who write their own words
-- have met somebody. The dictionary classes this view itself: `met` says nothing about health.
CREATE OR REPLACE VIEW hearth.civil.v_visit AS
SELECT visit_id, resident_key, tier, due, done_ts, worker, finding,
       done_ts IS NOT NULL AND CASE WHEN finding = 'not_at_home' THEN false
           WHEN coalesce(finding, '') IN ('', 'well', 'needs_help') OR src_dept = 'field_work' THEN true END AS met
FROM hearth.civil.visit;

-- The name is the register's, else that of the newest text that came into force.
CREATE OR REPLACE VIEW hearth.civil.v_policy AS
SELECT policy_id, coalesce(r.name, t.name) AS name, t.policy_id IS NOT NULL AS has_text
FROM (SELECT policy_id, arg_max(name, ver) AS name FROM hearth.civil.policy GROUP BY policy_id) r
FULL JOIN (SELECT policy_id, arg_max(name, seq) AS name FROM hearth.civil.policy_text WHERE state = 'in_force'
           GROUP BY policy_id) t USING (policy_id);

-- The newest version of each policy in the register. In a year that `hearth payout fund` has a budget for, that counts.
CREATE OR REPLACE VIEW hearth.civil.v_policy_term AS
SELECT policy_id, "from", "to", budget_fen, coalesce(funded_years, []) AS funded_years
FROM (FROM hearth.civil.policy QUALIFY ver = max(ver) OVER (PARTITION BY policy_id))
LEFT JOIN (
    SELECT left(owner, -5) AS policy_id, list_sort(list(DISTINCT TRY_CAST(right(owner, 4) AS BIGINT))) AS funded_years
    FROM hearth.civil.posting WHERE account = 'granted' GROUP BY 1) USING (policy_id);

CREATE OR REPLACE VIEW hearth.civil.v_entitlement AS
SELECT resident_key, policy_id, hearth.civil.local_day(ts) AS since,
       coalesce(lead(since) OVER (PARTITION BY resident_key, policy_id ORDER BY log_index), DATE '9999-12-31') AS until, "match"
FROM hearth.civil.entitlement;

CREATE OR REPLACE MACRO hearth.internal.has_ended(state) AS
    coalesce(state IN ('ended', 'expired', 'stopped', 'closed', 'cancelled', 'revoked', 'withdrawn'), false);
-- Some departments send the state of a payment, others its time. An unknown state leaves it open.
CREATE OR REPLACE MACRO hearth.internal.is_paid(state, paid_ts) AS CASE
    WHEN state = 'paid' THEN true WHEN state IN ('unpaid', 'refused', 'rejected') THEN false
    WHEN coalesce(state, '') IN ('', 'review', 'granted', 'approved') OR hearth.internal.has_ended(state)
        THEN paid_ts IS NOT NULL END;

-- A grant that the register has, or that was decided here.
CREATE OR REPLACE VIEW hearth.civil.v_grant AS
SELECT resident_key, policy_id, bool_or(is_paid) AS is_paid
FROM (
    SELECT resident_key, policy_id, coalesce(state = 'paid', paid_ts IS NOT NULL) AS is_paid
    FROM hearth.civil.subsidy WHERE NOT hearth.internal.has_ended(state)
    UNION ALL
    SELECT arg_max(resident_key, seq), policy_id, arg_max(to_state, seq) = 'granted' FROM hearth.civil.benefit_claim
    GROUP BY claim_id, policy_id HAVING arg_max(to_state, seq) IN ('waiting', 'granted', 'held'))
GROUP BY resident_key, policy_id;

-- A register may keep only the last payment of each grant. A version that was corrected or undone is followed by one
-- of the same or an earlier month, and does not count.
CREATE OR REPLACE VIEW hearth.civil.v_former_payment AS
WITH versions AS NOT MATERIALIZED (
    SELECT key, log_index, seq, cells FROM hearth.civil.register_history WHERE register = 'subsidy' AND cells <> ''),
parsed AS (
    SELECT key, log_index, seq, TRY(from_json(cells, '{"resident_key":"VARCHAR","policy_id":"VARCHAR","period":"VARCHAR",
        "amount_fen":"BIGINT","paid_ts":"BIGINT","state":"VARCHAR","match":"VARCHAR"}')) AS c,
        coalesce(c['period'], strftime(make_timestamp(c['paid_ts']), '%Y-%m')) AS month
    FROM versions SEMI JOIN (SELECT key FROM versions GROUP BY key HAVING count(*) > 1) USING (key))
SELECT c.resident_key, c.policy_id, c.period, c.amount_fen, make_timestamp(c.paid_ts) AS paid_ts, c.state, c."match"
FROM parsed WHERE c.resident_key IN (SELECT resident_key FROM hearth.civil.resident)
WINDOW later AS (PARTITION BY key ORDER BY log_index DESC, seq DESC ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING)
QUALIFY hearth.internal.is_paid(c.state, c.paid_ts) AND month < min(month) OVER later
    AND coalesce(c.paid_ts < min(c.paid_ts) OVER later, true);

-- The register's payments, and the bank's last result for each of this cluster's. A month that both have counts once.
CREATE OR REPLACE VIEW hearth.civil.v_payment AS
WITH own AS (
    SELECT resident_key, policy_id, month AS period, fen, state, ts FROM hearth.civil.payout WHERE state IN ('paid', 'returned')
    QUALIFY row_number() OVER (PARTITION BY policy_id, resident_key, month, part ORDER BY log_index DESC, attempt DESC) = 1)
SELECT resident_key, policy_id, period, amount_fen, paid_ts, state, "match", missing,
       hearth.internal.is_paid(state, paid_ts) AS is_paid, hearth.internal.has_ended(state) AS has_ended
FROM hearth.civil.subsidy ANTI JOIN own USING (policy_id, resident_key, period)
UNION ALL
SELECT resident_key, policy_id, period, amount_fen, paid_ts, state, "match", NULL, true, false
FROM hearth.civil.v_former_payment ANTI JOIN own USING (policy_id, resident_key, period)
ANTI JOIN hearth.civil.subsidy USING (policy_id, resident_key, period)
UNION ALL
SELECT resident_key, policy_id, period, fen, CASE WHEN state = 'paid' THEN ts END, state, 'granted', NULL, state = 'paid', false
FROM own;

-- What sensors found in a home: no alert about a device, none by a model about a person, none that proved empty.
CREATE OR REPLACE VIEW hearth.civil.v_hazard AS
SELECT alert_id, dwelling_id, region, kind, raised_ts, closed_ts FROM hearth.civil.alert
WHERE coalesce(model, '') IN ('', 'rules')
  AND kind NOT IN ('device_offline', 'device_fault', 'battery_low', 'battery_critical', 'tamper', 'end_of_life', 'outage')
  AND coalesce(closed_as NOT IN ('duplicate', 'false_alarm', 'test', 'withdrawn'), true) AND suppressed_by IS NULL;

-- Other departments' cases that were filed, as they stood after each day with a step.
CREATE OR REPLACE VIEW hearth.civil.v_case AS
WITH stood AS (
    SELECT case_id, since, coalesce(lead(since) OVER (PARTITION BY case_id ORDER BY since), DATE '9999-12-31') AS until
    FROM (SELECT DISTINCT case_id, hearth.civil.local_day(ts) AS since FROM hearth.civil.case_event WHERE ts IS NOT NULL))
SELECT s.case_id, s.since, s.until, arg_min(e.grid_id, seq) AS grid_id, arg_min(g.community, seq) AS community,
       arg_min(cat, seq) AS cat, coalesce(arg_max(unit, seq) FILTER (stage = 'dispatched'), arg_max(unit, seq)) AS unit,
       min(ts) FILTER (stage = 'filed') AS filed_ts,
       -- One that was dispatched again is open again. Whoever verifies has a deadline of their own.
       CASE WHEN arg_max(stage, seq) FILTER (stage IN ('dispatched', 'closed')) = 'closed'
            THEN max(ts) FILTER (stage = 'closed') END AS closed_ts,
       arg_max(deadline, seq) FILTER (stage <> 'verified') AS deadline,
       arg_min(actor, seq) FILTER (stage = 'filed') AS filed_by, arg_max(actor, seq) FILTER (stage = 'closed') AS closed_by,
       coalesce(max(seq) FILTER (stage IN ('dispatched', 'closed')) > min(seq) FILTER (stage = 'closed'), false) AS came_back,
       coalesce(max(seq) FILTER (stage = 'verified') > max(seq) FILTER (stage = 'closed'), false) AS is_verified
FROM stood s JOIN hearth.civil.case_event e ON e.case_id = s.case_id AND hearth.civil.local_day(e.ts) <= s.since
LEFT JOIN hearth.civil.v_grid g ON g.grid_id = e.grid_id
GROUP BY s.case_id, s.since, s.until HAVING filed_ts IS NOT NULL;

CREATE OR REPLACE VIEW hearth.civil.v_portrait_head AS
SELECT r.resident_key, r.name_mask, r.sex, r.birth_ym,
       hearth.civil.whole_years(try_strptime(r.birth_ym, ['%Y-%m', '%Y-%m-%d', '%Y%m%d', '%Y%m']),
                                hearth.civil.local_day()) AS age,
       CASE WHEN p.lives_alone THEN 'alone' ELSE r.living END AS living, r.disab_type, r.disab_level, r.bereaved_only_child,
       CASE WHEN p.is_alive THEN r.status ELSE 'deceased' END AS status,
       h.household_id, h.type AS household_type, h.size AS household_size, h.assist_class,
       d.dwelling_id, d.floor, d.adapted_flag, b.building_id, b.storeys, b.lift, g.grid_id, g.community
FROM hearth.civil.resident r
LEFT JOIN hearth.civil.household h USING (household_id)
LEFT JOIN hearth.civil.dwelling d USING (dwelling_id)
LEFT JOIN hearth.civil.building b USING (building_id)
LEFT JOIN hearth.civil.v_grid g USING (grid_id)
JOIN hearth.civil.v_population p ON p.resident_key = r.resident_key;

-- The newest version of a tag that has begun is its word: one that has ended brings no older one back.
CREATE OR REPLACE VIEW hearth.civil.v_tags_active AS
SELECT resident_key, tag_code, source, "value", score, "from", "to", reason FROM (
    SELECT * FROM hearth.civil.tag
    WHERE "from" IS NULL OR "from" <= hearth.civil.local_day()
    QUALIFY row_number() OVER (PARTITION BY resident_key, tag_code ORDER BY ver DESC) = 1)
WHERE "to" IS NULL OR "to" >= hearth.civil.local_day();

CREATE OR REPLACE VIEW hearth.civil.v_timeline AS
SELECT resident_key, "date"::TIMESTAMP AS ts, 'assessment' AS kind, assess_id AS id, scale AS what FROM hearth.civil.assessment
UNION ALL SELECT resident_key, raised_ts, 'alert', alert_id, kind FROM hearth.civil.alert
UNION ALL SELECT resident_key, paid_ts, 'subsidy', grant_id, policy_id FROM hearth.civil.subsidy
UNION ALL SELECT resident_key, ts, 'service', rec_id, kind FROM hearth.civil.service_record
UNION ALL SELECT resident_key, coalesce(done_ts, due::TIMESTAMP), 'visit', visit_id, coalesce(finding, tier) FROM hearth.civil.visit
UNION ALL SELECT NULL, ts, 'case', case_id, stage FROM hearth.civil.case_event
UNION ALL SELECT resident_key, died::TIMESTAMP, 'death', case_id, disposal_form FROM hearth.civil.death_case;

CREATE OR REPLACE VIEW hearth.civil.v_model_assignment AS
SELECT purpose, model, from_ts, lead(from_ts) OVER (PARTITION BY purpose ORDER BY seq) AS until_ts, '' AS key_prefix
FROM hearth.civil.model_assignment
UNION ALL
-- Until an upgrade is finished: what `Scoring::seed_assignments` will write.
(SELECT 'fall_risk', model, TIMESTAMP '1970-01-01', NULL, '' FROM hearth.civil.model_version
 WHERE state = 'active' AND NOT killed AND entity = 'resident' AND starts_with(model, 'fall')
   AND NOT EXISTS (SELECT seq FROM hearth.civil.model_assignment)
 ORDER BY changed_ts DESC, model DESC LIMIT 1);

CREATE OR REPLACE VIEW hearth.civil.v_outcome AS
SELECT coalesce(a.purpose, t.model) AS purpose, 'task' AS source, t.task_id AS id, t.entity, t.resident_key,
       t.scored_ts AS ts, t.outcome = 'confirmed' AS observed
FROM hearth.civil.task t LEFT JOIN (SELECT DISTINCT purpose, model FROM hearth.civil.model_assignment) a ON a.model = t.model
WHERE t.model IS NOT NULL AND t.outcome IN ('confirmed', 'not_confirmed')
UNION ALL
-- An examination says how often somebody fell in the year before it. That year begins with the examination before it,
-- if that was 270 to 365 days earlier.
SELECT 'fall_risk', 'examination', key, key, key,
       make_timestamp(greatest(max(examined) - 31536000000000, max(examined) FILTER (examined <= newest - 23328000000000))),
       arg_max(falls, examined) > 0
FROM (SELECT *, max(examined) OVER (PARTITION BY key) AS newest
      FROM (SELECT key, TRY(CAST(json_extract_string(stated, '$.as_of') AS BIGINT)) AS examined,
                   TRY(CAST(json_extract_string(stated, '$.falls_12m') AS BIGINT)) AS falls
            FROM (SELECT key, coalesce(TRY(json_extract_string(cells, '$.earlier')), cells) AS stated
                  FROM hearth.civil.register_history WHERE register = 'health_summary'))
      WHERE examined IS NOT NULL AND falls IS NOT NULL)
GROUP BY key
UNION ALL
SELECT 'home_hazard', 'visit', visit_id, dwelling_id, resident_key, done_ts, finding = 'needs_help'
FROM hearth.civil.visit JOIN hearth.civil.resident USING (resident_key) JOIN hearth.civil.household USING (household_id)
WHERE tier = 'callout' AND done_ts IS NOT NULL AND finding <> 'not_at_home'
  AND dwelling_id IN (SELECT dwelling_id FROM hearth.civil.device)
UNION ALL
SELECT 'home_hazard', 'case', alert_id, dwelling_id, resident_key, raised_ts, closed_as = 'handled' FROM hearth.civil.alert
WHERE closed_as IN ('handled', 'false_alarm') AND dwelling_id IS NOT NULL
  AND kind IN ('inactivity', 'gas_leak', 'smoke', 'carbon_monoxide', 'water_leak', 'sos', 'fall',
               'no_breath', 'breath_low', 'breath_high', 'heart_low', 'heart_high')
UNION ALL
-- Each decided application, at the time when the cluster first saw it. One that was amended was not granted as filed.
SELECT 'subsidy_approval', 'decision', grant_id, grant_id, resident_key, filed,
       (paid_ts IS NOT NULL OR state IN ('paid', 'granted', 'approved', 'ended', 'stopped'))
       AND coalesce(len(missing), 0) >= missing_at_first
FROM hearth.civil.subsidy JOIN (
    SELECT key AS grant_id, min(recv_ts) AS filed,
           arg_min(coalesce(TRY(json_array_length(cells, '$.missing')), 0), log_index) AS missing_at_first
    FROM hearth.civil.register_history WHERE register = 'subsidy' GROUP BY key) USING (grant_id)
WHERE paid_ts IS NOT NULL OR state IN
      ('paid', 'granted', 'approved', 'ended', 'stopped', 'refused', 'rejected', 'closed', 'cancelled', 'withdrawn')
UNION ALL
SELECT 'subsidy_approval', 'decision', claim_id, claim_id, any_value(resident_key), min(ts),
       arg_min(to_state, seq) FILTER (step IN ('add', 'decide')) = 'granted'
FROM hearth.civil.benefit_claim GROUP BY claim_id HAVING bool_or(step = 'decide')
UNION ALL
SELECT 'satisfaction', 'rating', rec_id, rec_id, resident_key,
       least(greatest(ts, as_of), make_timestamp(epoch_us(now()))), score1_5 <= 3
FROM hearth.civil.service_record WHERE score1_5 BETWEEN 1 AND 5;

-- An application and a service count with their first score. A rule's case opens a moment before its event is scored.
CREATE OR REPLACE VIEW hearth.civil.v_score_outcome AS
SELECT model, version, 'task' AS source, task_id AS id, entity, scored_ts, score, band, outcome = 'confirmed' AS observed
FROM hearth.civil.task WHERE model IS NOT NULL AND outcome IN ('confirmed', 'not_confirmed')
UNION ALL
SELECT s.model, s.version, o.source, o.id, o.entity, s.ts, s.score, s.band, o.observed
FROM hearth.civil.v_outcome o JOIN hearth.civil.score s ON s.entity = o.entity
LEFT JOIN (SELECT DISTINCT purpose, model FROM hearth.civil.model_assignment) a ON a.model = s.model
WHERE o.source <> 'task' AND o.purpose = coalesce(a.purpose, s.model)
  AND (o.source IN ('decision', 'rating') OR s.ts <= o.ts + INTERVAL 5 SECOND)
QUALIFY row_number() OVER (PARTITION BY s.model, o.source, o.id
    ORDER BY CASE WHEN o.source IN ('decision', 'rating') THEN s.log_index ELSE -s.log_index END,
             CASE WHEN o.source IN ('decision', 'rating') THEN s.seq ELSE -s.seq END) = 1
UNION ALL
-- The id of a model's own case has the log index of its score.
SELECT s.model, s.version, 'case', c.alert_id, s.entity, s.ts, s.score, s.band, c.closed_as = 'handled'
FROM hearth.civil.alert c
JOIN hearth.civil.score s ON s.model = c.model AND s.log_index = TRY_CAST(substr(c.alert_id, 2, 12) AS BIGINT)
WHERE c.closed_as IN ('handled', 'false_alarm') AND c.model <> 'home_hazard'
  AND c.model NOT IN (SELECT model FROM hearth.civil.model_assignment WHERE purpose = 'home_hazard')
QUALIFY row_number() OVER (PARTITION BY c.alert_id
    ORDER BY coalesce(s.entity IN (c.resident_key, c.dwelling_id), false) DESC, s.score DESC) = 1;

CREATE OR REPLACE VIEW hearth.civil.v_indicators AS
SELECT resident_key, model AS name, hearth.civil.newest_score(p, log_index, ts) AS "value",
       hearth.civil.newest_score(band, log_index, ts) AS band, model,
       hearth.civil.newest_score(ver, log_index, ts) AS version, hearth.civil.newest_score(coverage, log_index, ts) AS coverage
FROM hearth.civil.risk_score GROUP BY resident_key, model
UNION ALL
SELECT r.resident_key, 'hardship', h.idx, h.verified_state, NULL, NULL, NULL
FROM hearth.civil.resident r JOIN hearth.civil.hardship h USING (household_id)
QUALIFY row_number() OVER (PARTITION BY r.resident_key ORDER BY h.ym DESC) = 1
UNION ALL
SELECT resident_key, 'service_minutes_90d', sum(minutes)::DOUBLE, NULL, NULL, NULL, NULL
FROM hearth.civil.service_record WHERE ts >= hearth.civil.utc_time(hearth.civil.local_day() - 90)
GROUP BY resident_key
UNION ALL
SELECT resident_key, 'days_since_visit',
       date_diff('day', hearth.civil.local_time(max(done_ts)), hearth.civil.local_day()::TIMESTAMP)::DOUBLE, NULL, NULL, NULL, NULL
FROM hearth.civil.v_visit WHERE met GROUP BY resident_key
UNION ALL
SELECT resident_key, 'ability_level', level1_5::DOUBLE, scale, NULL, NULL, NULL FROM (
    SELECT * FROM hearth.civil.assessment WHERE level1_5 IS NOT NULL
    QUALIFY row_number() OVER (PARTITION BY resident_key ORDER BY "date" DESC) = 1)
WHERE valid_to IS NULL OR valid_to >= hearth.civil.local_day();

-- The named wearers who count today. `Homes::named_wearer` is the same in the state. After a downgrade, the older
-- program drops the three columns and starts only if every view still binds, which the empty union ensures.
CREATE OR REPLACE VIEW hearth.civil.v_wearer AS
SELECT d.device_id, r.resident_key, h.dwelling_id
FROM (SELECT * FROM hearth.civil.device UNION ALL BY NAME
      SELECT NULL::VARCHAR AS wearer_key, NULL::DATE AS worn_from, NULL::DATE AS worn_to WHERE false) d
JOIN hearth.civil.resident r ON r.resident_key = d.wearer_key
LEFT JOIN hearth.civil.household h ON h.household_id = r.household_id
LEFT JOIN hearth.civil.v_departure g ON g.resident_key = r.resident_key
WHERE coalesce(hearth.civil.local_day() BETWEEN d.worn_from AND d.worn_to, true)
  AND coalesce(g.gone_since > hearth.civil.local_day(), true)
  AND (coalesce(d.dwelling_id = h.dwelling_id, true)
       OR lower(trim(d.kind)) IN ('wear', 'wearable', '穿戴', '可穿戴设备', '手环', '智能手环', '手表', '智能手表'));

-- What is open for the living. A grant is over by its own state, or when no version of its policy holds.
CREATE OR REPLACE VIEW hearth.civil.v_next_actions AS
WITH gone AS (SELECT resident_key FROM hearth.civil.v_departure WHERE gone_since <= hearth.civil.local_day()),
over AS (
    SELECT policy_id FROM hearth.civil.policy GROUP BY policy_id
    HAVING bool_and(coalesce("to" < hearth.civil.local_day(), false))),
open AS (
SELECT resident_key, 'visit' AS action, due::TIMESTAMP AS due, tier AS what, visit_id AS id
FROM hearth.civil.visit LEFT JOIN (
    SELECT resident_key, hearth.civil.local_day(max(done_ts)) AS last_seen FROM hearth.civil.v_visit
    WHERE met AND hearth.civil.local_day(done_ts) <= hearth.civil.local_day() GROUP BY resident_key) USING (resident_key)
WHERE done_ts IS NULL AND coalesce(due > last_seen, true)
UNION ALL
SELECT resident_key, 'task', due::TIMESTAMP, kind, task_id
FROM hearth.civil.task WHERE state = 'open' AND resident_key IS NOT NULL
UNION ALL
SELECT s.resident_key, 'subsidy', NULL, s.policy_id || ': ' || s.match, s.grant_id
FROM hearth.civil.subsidy s ANTI JOIN over USING (policy_id)
WHERE s.match IN ('full', 'partial') AND s.paid_ts IS NULL AND NOT hearth.internal.has_ended(s.state)
  AND s.state IS DISTINCT FROM 'granted'
UNION ALL
SELECT o.resident_key, 'device', v.last_seen, v.kind || ': ' || v.health, v.device_id
FROM hearth.civil.device v
JOIN (SELECT device_id, resident_key FROM hearth.civil.v_wearer
      UNION ALL
      SELECT d.device_id, r.resident_key FROM hearth.civil.device d
      JOIN hearth.civil.household h USING (dwelling_id) JOIN hearth.civil.resident r USING (household_id)
      ANTI JOIN hearth.civil.v_wearer USING (device_id)) o USING (device_id)
WHERE v.health IS NOT NULL AND v.health NOT IN ('ok', 'good', 'online', 'removed', 'retired'))
SELECT * FROM open ANTI JOIN gone USING (resident_key);

-- What weighed most. One row behind the reasons names what nobody measured: it has no value, and as `contrib`
-- what the defaults added together. Values are of single precision and shown by their fewest digits.
CREATE OR REPLACE VIEW hearth.civil.v_explain AS
SELECT resident_key, model, ver, ts, p, band, reason.feature AS feature,
       CASE WHEN NOT starts_with(reason.feature, 'not measured: ')
            THEN reason."value"::FLOAT::VARCHAR::DOUBLE END AS "value",
       reason.contrib AS contrib, log_index,
       CASE WHEN starts_with(reason.feature, 'not measured: ') THEN 'not measured' ELSE 'measured' END AS status,
       coverage
FROM hearth.civil.risk_score, unnest(reasons) AS u(reason);

-- One row a case, with how long each step took. Duplicates are other cases' rows; of what an outage or a
-- silence suppressed nobody was told. A case that its check-in closed reached no level.
CREATE OR REPLACE VIEW hearth.civil.v_alert_steps AS
SELECT alert_id, region, left(coalesce(hearth.civil.street_of(region), region), 9) AS street,
       strftime(coalesce(raised_ts + to_minutes(
           (SELECT nullif(arg_max(utc_offset_min, log_index), 480) FROM hearth.civil.linkage_policy)),
           hearth.civil.local_time(raised_ts)), '%Y-%m') AS month,
       kind, severity, level, state, closed_as, outcome, assignee, raised_ts, closed_ts, due_ts,
       coalesce(missed, []) AS missed, coalesce(escalations, 0) AS escalations, coalesce(reopened, 0) AS reopened,
       (epoch_us(ack_ts) - epoch_us(coalesce(opened_ts, raised_ts))) / 1e6 AS ack_s,
       (epoch_us(dispatch_ts) - epoch_us(coalesce(opened_ts, raised_ts))) / 1e6 AS dispatch_s,
       (epoch_us(arrive_ts) - epoch_us(coalesce(opened_ts, raised_ts))) / 1e6 AS arrive_s,
       (epoch_us(feedback_ts) - epoch_us(coalesce(opened_ts, raised_ts))) / 1e6 AS feedback_s,
       (epoch_us(closed_ts) - epoch_us(coalesce(opened_ts, raised_ts))) / 1e6 AS close_s
FROM hearth.civil.alert
WHERE coalesce(closed_as, '') NOT IN ('duplicate', 'withdrawn') AND suppressed_by IS NULL
  AND NOT coalesce(turn = 0 AND outcome IN ('well', 'moved'), false);

-- How well the linkage keeps its times. A step's share is of the cases that took it or missed its deadline.
CREATE OR REPLACE VIEW hearth.civil.v_alert_sla AS
SELECT street, month, kind, level, count(*) AS alerts,
       count(*) FILTER (WHERE state = 'closed') AS closed,
       1 - count(*) FILTER (WHERE list_contains(missed, 'ack'))
           / nullif(count(*) FILTER (WHERE ack_s IS NOT NULL OR list_contains(missed, 'ack')), 0) AS ack_in_time,
       1 - count(*) FILTER (WHERE list_contains(missed, 'dispatch'))
           / nullif(count(*) FILTER (WHERE dispatch_s IS NOT NULL OR list_contains(missed, 'dispatch')), 0) AS dispatch_in_time,
       1 - count(*) FILTER (WHERE list_contains(missed, 'arrive'))
           / nullif(count(*) FILTER (WHERE arrive_s IS NOT NULL OR list_contains(missed, 'arrive')), 0) AS arrive_in_time,
       1 - count(*) FILTER (WHERE list_contains(missed, 'feedback'))
           / nullif(count(*) FILTER (WHERE feedback_s IS NOT NULL OR list_contains(missed, 'feedback')), 0) AS feedback_in_time,
       quantile_cont(ack_s, 0.5) AS ack_p50_s, quantile_cont(ack_s, 0.9) AS ack_p90_s,
       quantile_cont(dispatch_s, 0.5) AS dispatch_p50_s, quantile_cont(dispatch_s, 0.9) AS dispatch_p90_s,
       quantile_cont(arrive_s, 0.5) AS arrive_p50_s, quantile_cont(arrive_s, 0.9) AS arrive_p90_s,
       quantile_cont(close_s, 0.5) AS close_p50_s, quantile_cont(close_s, 0.9) AS close_p90_s,
       sum(escalations)::BIGINT AS escalations, sum(reopened)::BIGINT AS reopened,
       count(*) FILTER (WHERE closed_as = 'false_alarm')
           / nullif(count(*) FILTER (WHERE state = 'closed'), 0) AS false_alarm_share
FROM hearth.civil.v_alert_steps
GROUP BY street, month, kind, level;

-- The newest word on each notice.
CREATE OR REPLACE VIEW hearth.civil.v_outbox AS
SELECT * FROM hearth.civil.notice
QUALIFY row_number() OVER (PARTITION BY notice_id ORDER BY seq DESC) = 1;

-- The rosters that are in force.
CREATE OR REPLACE VIEW hearth.civil.v_roster AS
SELECT * FROM hearth.civil.roster
QUALIFY version = max(version) OVER (PARTITION BY level, region);
