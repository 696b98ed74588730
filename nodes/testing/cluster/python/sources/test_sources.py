"""An operator connects PostgreSQL, MariaDB, a folder and Kafka (librdkafka's mock cluster) to three nodes."""

import json
import os
import signal
import time
from types import SimpleNamespace

import openpyxl
import pytest
from api_client import Api, sos
from confluent_kafka import Consumer, Producer, TopicPartition
from connected import DATABASE_PASSWORD, WITHIN_S, Databases, certificate, logs, restarted
from launcher import until
from secure_cluster import secure_cluster

ENGINES = ("postgresql", "mysql")
NOON = "'2026-01-05 12:00:00.000001'"
BACKLOG_MS = 1_767_225_600_000
HOMES = "SELECT id AS org_id, name, beds AS capacity, gone AS deleted, changed, changed AS time FROM homes;"


def number(serial):
    digits = f"990201194{serial}0312{serial:03}"
    return digits + "10X98765432"[sum(int(digit) << (17 - at) for at, digit in enumerate(digits)) % 11]


def person(serial, name):
    return name, number(serial), f"东湖社区幸福小区{serial}栋1单元101室", f"1990000000{serial}"


def table(kind, **keys):
    return f"[[sources.{kind}]]\n" + "".join(
        f"{key} = {json.dumps(value, default=str, ensure_ascii=False)}\n" for key, value in keys.items())


def database_sources(folder, servers, engine, port):
    def source(name, ca, **keys):
        return table("database", name=name, engine=engine, address=f"127.0.0.1:{port}", database="office", every_s=1,
                     credentials=folder / "reader", **keys) + f'tls.ca = "{ca}"\n'

    people = "SELECT id, name AS 姓名, sfz AS 身份证号, home AS 家庭住址, tel AS 联系电话 FROM people -- all"
    return (source(engine, servers.ca, query=HOMES, watermark="changed", feed="homes", batch_rows=2)
            + source(f"{engine}-people", servers.ca, query=people, watermark="id", rejected_dir=folder)
            + source(f"{engine}-dated", servers.ca, query="SELECT *, 1 AS capacity, made AS time FROM dated",
                     watermark="made", feed="homes")
            + source(f"{engine}-untrusted", certificate(folder, engine)[0], query=HOMES, feed="homes"))


def backlog_source(folder, kafka, brokers):
    """Movements of long ago. The mock cluster keeps 5 MiB of a partition, so the first are deleted unread."""
    for at in range(9):
        kafka.produce("backlog", f'{{"id": "hall{at}", "on": 1}}', os.urandom(900_000), 0, timestamp=BACKLOG_MS)
        assert kafka.flush(WITHIN_S) == 0
    consumer = Consumer({"bootstrap.servers": brokers[0], "group.id": "hearth-backlog"})
    consumer.commit(offsets=[TopicPartition("backlog", 0, 1)], asynchronous=False)
    consumer.close()
    (folder / "hall.toml").write_text("""format = "message"\nsource = "platform"\n[[event]]\nkind = "motion"
        device_id.pointer = "/id"\nvalue.pointer = "/on"\nevent_time = "received" """)
    return table("kafka", name="backlog", brokers=brokers, topics=["backlog"], payload="mapping",
                 mapping=folder / "hall.toml")


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("sources")
    with secure_cluster(folder, nodes=3, flags=("--bare",)) as secure:
        operator = Api(secure).account("op", "operator", "monitor")
        (folder / "homes.toml").write_text('feed = "homes"\nversion = 1\ndepartment = "care"\ntable = "organisation"')
        secure.done("feed", "push", folder / "homes.toml")
    (folder / "reader").write_text(f"reader:{DATABASE_PASSWORD}\n")
    (inbox := folder / "inbox").mkdir()
    kafka = Producer({"test.mock.num.brokers": 1, "compression.type": "zstd"})
    for topic in ("events", "rows"):
        brokers = [f"{each.host}:{each.port}" for each in kafka.list_topics(topic, WITHIN_S).brokers.values()]
    text = (table("folder", name="inbox", dir=inbox, every_s=1)
            + table("kafka", name="events", brokers=brokers, topics=["events"], message_bytes=1024)
            + backlog_source(folder, kafka, brokers)
            + table("kafka", name="rows", brokers=brokers, topics=["rows"], payload="feed", feed="homes"))
    with Databases() as servers:
        execute = {}
        for engine, moment in zip(ENGINES, ("timestamptz", "datetime(6)"), strict=True):
            port, execute[engine] = getattr(servers, engine)()
            execute[engine](f"CREATE TABLE homes (id text, name text, beds text, gone boolean, changed {moment})")
            text += database_sources(folder, servers, engine, port)
        with restarted(secure, text) as nodes:
            yield SimpleNamespace(secure=secure, operator=operator, nodes=nodes, execute=execute, kafka=kafka,
                                  broker=brokers[0], inbox=inbox)


def status(site):
    return json.loads(site.secure.run("status", "--format", "json", login=site.operator.login).stdout)


def wait(site, condition):
    return until(condition, "the sources", WITHIN_S, lambda: status(site)["sources"])


def wait_source(site, name, field, text):
    wait(site, lambda: any(each["name"] == name and text in each[field] for each in status(site)["sources"]))


def wait_count(site, rows, count):
    query = f"SELECT count(*) FROM {rows}"
    wait(site, lambda: site.secure.run("sql", query, "--format", "csv").stdout.split()[1:] == [str(count)])


def accepted(site, source):
    pages = [site.secure.get("/metrics", site.operator.token, node=at)[1]
             for at, node in enumerate(site.nodes) if node.process.poll() is None]
    return sum(int(line.split()[-1]) for line in "".join(pages).splitlines()
               if line.startswith("hearth_source_accepted_total") and f'source="{source}"' in line)


def committed(site):
    consumer = Consumer({"bootstrap.servers": site.broker, "group.id": "hearth-events"})
    try:
        offsets = consumer.committed([TopicPartition("events", at) for at in range(4)], WITHIN_S)
        return sum(max(each.offset, 0) for each in offsets)
    finally:
        consumer.close()


@pytest.mark.parametrize("engine", ENGINES)
def test_a_query_fills_a_feed_and_loses_no_tie(site, engine):
    execute, own = site.execute[engine], f"organisation WHERE org_id LIKE '{engine}%'"
    times = ["NULL", "'2026-01-01'", "'2026-01-02'", NOON, NOON, NOON]
    rows = [f"('{engine}{at}', '敬老''院{at}', '{at}', false, {moment})" for at, moment in enumerate(times)]
    execute(f"INSERT INTO homes VALUES ('{engine}-bad', NULL, 'many', NULL, '2026-01-01'), {', '.join(rows)}")
    wait_source(site, engine, "watermark", "12:00:00.000001")
    wait_count(site, f"{own} AND name = '敬老''院' || capacity", 6)
    wait_count(site, f"dead_letter WHERE payload LIKE '%{engine}-bad%'", 1)
    assert accepted(site, engine) == 6
    execute(f"INSERT INTO homes VALUES ('{engine}-tie', NULL, '9', NULL, {NOON});"
            f"UPDATE homes SET gone = true, changed = '2026-01-06' WHERE id IN ('{engine}1', '{engine}2')")
    wait_count(site, own, 5)
    execute(f"INSERT INTO homes VALUES ('{engine}-slow', NULL, '9', NULL, '2026-01-05 23:59:30')")
    wait_count(site, own, 6)
    wait_source(site, f"{engine}-untrusted", "error", "certificate")


@pytest.mark.parametrize(("engine", "serial", "name"), [("postgresql", 1, "赵桂兰"), ("mysql", 2, "钱德福")])
def test_a_query_with_citizen_numbers_goes_through_the_importer(site, engine, serial, name):
    source = f"{engine}-people"
    wait_source(site, source, "error", "SQLSTATE 42")
    site.execute[engine]("CREATE TABLE people (id bigint, name text, sfz char(20), home text, tel text);"
                         f"INSERT INTO people VALUES (9, NULL, '12', '?', NULL), {(2**60 + 1, *person(serial, name))}")
    wait_source(site, source, "watermark", str(2**60 + 1))
    wait_source(site, source, "state", "ok")
    wait_count(site, f"resident WHERE name_mask = '{name[0]}**' AND birth_ym = '194{serial}-03'", 1)
    assert len(list(site.secure.folder.glob(f"{source}-*.rejected.xlsx"))) == 1
    assert not [secret for secret in (name, number(serial), DATABASE_PASSWORD) if secret in logs(site.nodes)]


@pytest.mark.parametrize(("engine", "prepare"), [
    ("postgresql", "SET TIME ZONE 8; CREATE TABLE dated (org_id text, made timestamptz)"),
    ("mysql", "SET time_zone = '+08:00'; CREATE TABLE dated (org_id text, made timestamp NULL)")])
def test_instants_are_kept_and_a_wrong_date_loses_no_row(site, engine, prepare):
    execute, key = site.execute[engine], f"dated-{engine}"
    execute(f"{prepare}; INSERT INTO dated VALUES ('{key}1', '2026-03-01 06:30:00'), ('{key}2', '2037-06-15')")
    wait_source(site, f"{engine}-dated", "error", "2037-06")
    wait_count(site, f"organisation WHERE org_id = '{key}1' AND epoch(as_of) = 1772317800", 1)
    execute(f"INSERT INTO dated VALUES ('{key}3', '2026-03-05');"
            f"UPDATE dated SET made = '2026-03-09' WHERE org_id = '{key}2'")
    wait_count(site, f"organisation WHERE org_id = '{key}3'", 1)
    wait_source(site, f"{engine}-dated", "state", "ok")


@pytest.mark.parametrize(("number_from", "name"), [(6, "吴淑芬"), (7, "郑永康")])
def test_rows_arrive_after_their_serial_numbers_begin_again(site, number_from, name):
    """The first time the watermark is gone, and the second time another row has it."""
    site.execute["postgresql"]("BEGIN; TRUNCATE people; INSERT INTO people VALUES"
                               f" {(1, *person(number_from, name))}, (2, NULL, '{number_from}', '?', NULL); COMMIT")
    wait_count(site, f"resident WHERE name_mask = '{name[0]}**'", 1)
    wait_source(site, "postgresql-people", "watermark", "2")


def test_a_backlog_keeps_its_time_and_deleted_records_are_reported(site):
    wait_count(site, f"sensor_event WHERE device_id = 'hall8' AND epoch_ms(ts) = {BACKLOG_MS}", 1)
    lost = 8 - len(site.secure.sql("FROM sensor_event WHERE device_id LIKE 'hall%'"))
    wait_source(site, "backlog", "error", f"deleted {lost} unread")
    assert "backlog" in site.secure.run("doctor").stdout


def test_an_unmounted_share_is_an_error(site):
    wait_source(site, "inbox", "state", "ok")
    share = site.inbox.rename(site.inbox.with_name("unmounted"))
    site.inbox.mkdir()
    wait_source(site, "inbox", "error", "mount the share")
    share.rename(site.inbox)
    wait_source(site, "inbox", "state", "ok")


def test_a_folder_imports_whole_files_and_answers_beside_them(site):
    headings = ("姓名", "身份证号", "家庭住址", "联系电话")
    rows = [headings, person(3, "孙秀英"), ("", "12", "看不清", ""), person(4, "孙建国")]
    content = "".join(",".join(row) + "\r\n" for row in rows).encode("gbk")
    for ignored in ("upload.csv.part", "desktop.ini", "花名册.csv.md5"):
        (site.inbox / ignored).write_bytes(content)
    receipt = site.inbox / "花名册.csv.receipt.txt"
    with (site.inbox / "花名册.csv").open("wb", buffering=0) as slow_upload:
        for byte in content:
            slow_upload.write(bytes([byte]))
            time.sleep(2.2 / len(content))
    assert not receipt.exists()
    (site.inbox / "broken.xlsx").write_bytes(b"PK\x03\x04 cut off")
    wait(site, receipt.exists)
    assert "3 rows, 1 rejected" in receipt.read_text("utf-8")
    assert "看不清" in str(list(openpyxl.load_workbook(site.inbox / "花名册.csv.rejected.xlsx").active.values))
    wait_count(site, "resident WHERE name_mask = '孙**'", 2)
    wait_source(site, "inbox", "error", "broken.xlsx: refused")
    assert accepted(site, "inbox") == 2


def test_kafka_brings_events_and_rows(site):
    event = json.dumps(sos("k1"))
    for at, message in enumerate([event, event, b"\xff{", "x" * 2000, None]):
        site.kafka.produce("events", message, partition=at % 4)
    gzip = Producer({"bootstrap.servers": site.broker, "compression.type": "gzip"})
    gzip.produce("rows", json.dumps({"time": "2026-01-01", "row": {"org_id": "k", "name": "院" * 50}}))
    assert gzip.flush(WITHIN_S) == 0
    wait(site, lambda: committed(site) == 5)
    wait_count(site, "sensor_event WHERE device_id = 'k1'", 1)
    wait_count(site, "dead_letter WHERE door = 'kafka'", 3)
    wait_count(site, "organisation WHERE org_id = 'k'", 1)


def test_a_new_leader_takes_what_was_not_committed_and_nothing_else(site):
    leader, before = site.nodes[status(site)["leader_id"] - 1], committed(site)
    others = [node for node in site.nodes if node is not leader]
    for node in others:
        node.stop(signal.SIGKILL)
    site.kafka.produce("events", json.dumps(sos("k2")))
    assert site.kafka.flush(WITHIN_S) == 0
    for engine in ENGINES:
        site.execute[engine](f"INSERT INTO homes VALUES ('late-{engine}', NULL, NULL, NULL, '2026-02-01')")
    leader_status = ("/v1/status", site.operator.token, None, site.nodes.index(leader))
    until(lambda: json.loads(site.secure.get(*leader_status)[1])["majority_lost_us"], "no majority", WITHIN_S)
    assert committed(site) == before
    leader.stop(signal.SIGKILL)
    for node in others:
        node.start()
    wait_count(site, "sensor_event WHERE device_id = 'k2'", 1)
    wait_count(site, "organisation WHERE org_id LIKE 'late-%'", 2)
    wait(site, lambda: committed(site) == before + 1)
    (site.inbox / "new.csv").write_text("姓名,身份证号,家庭住址,联系电话\n" + ",".join(person(5, "周玉梅")), "utf-8")
    wait(site, (site.inbox / "new.csv.receipt.txt").exists)
    assert [accepted(site, name) for name in (*ENGINES, "inbox", "mysql-people")] == [1, 1, 1, 0]
