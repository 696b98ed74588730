"""The alert rules and the dashboard, and the samples that make each alert fire."""

import json
import subprocess

import pytest
from conftest import REPOSITORY

DASHBOARD = REPOSITORY / "deploy/dashboards/hearth.json"
NODE = 'group="a",instance="1"'
BROKER = 'group="a",broker="b"'
DAY = 86_400


def slow(histogram: str, limit: float, next_bound: float) -> list[tuple[str, str, str]]:
    """A tenth of the observations is over the limit, or one in a thousand."""
    return [(f'{histogram}_bucket{{{NODE},le="{bound}"}}', f"0+{within}x90", f"0+{usually}x90")
            for bound, within, usually in ((limit, 900, 999), (next_bound, 1000, 1000), ("+Inf", 1000, 1000))]


# For each alert: a series, how it goes when the alert has to fire, and how it goes on a day without trouble.
SIGNS: dict[str, list[tuple[str, str, str]]] = {
    "HearthNoMajority": [
        (f"hearth_has_majority{{{NODE}}}", "0x90", "0x90"),
        ('hearth_has_majority{group="a",instance="2"}', "0x90", "1x90"),
    ],
    "HearthWritesRefused": [
        (f"hearth_takes_writes{{{NODE}}}", "0x90", "1x90"),
        (f"hearth_has_majority{{{NODE}}}", "1x90", "1x90"),
    ],
    "HearthDiskLow": [
        (f"hearth_disk_free_bytes{{{NODE}}}", "205x90", "300x90"),
        (f"hearth_disk_reserve_bytes{{{NODE}}}", "10x90", "10x90"),
        (f"hearth_disk_size_bytes{{{NODE}}}", "1000x90", "1000x90"),
    ],
    "HearthSilent": [(f"hearth_has_majority{{{NODE}}}", "1x30 _x60", "1x90")],
    "HearthSourceFailing": [(f'hearth_source_failing{{{NODE},source="roster"}}', "1x90", "0x90")],
    "HearthNobodyIsTold": [(f'hearth_notices_go{{{NODE},where="out"}}', "0x90", "1x90")],
    "HearthNoticesLost": [(f'hearth_notices_settled_total{{{NODE},state="dead"}}', "0x85 1x5", "7x90")],
    "HearthNoticesWait": [(f"hearth_notices_oldest_seconds{{{NODE}}}", "300x90", "20x90")],
    "HearthNoEvents": [
        (f"hearth_events_total{{{NODE}}}", "0+1000x50 50000x40", "0+1000x90"),
        (f"hearth_events{{{NODE}}}", "0+1000x50 50000x40", "0+1000x90"),
    ],
    "HearthNodeDown": [(f"hearth_peers_down{{{NODE}}}", "1x90", "0x87 1x3")],
    "HearthNodeDiffers": [(f"hearth_quarantined{{{NODE}}}", "1x90", "0x90")],
    "HearthWarehouseDamaged": [(f"hearth_warehouse_damaged_copies{{{NODE}}}", "1x90", "0x90")],
    "HearthNodeBehind": [
        (f"hearth_committed_index{{{NODE}}}", "5000x90", "5000x90"),
        (f"hearth_applied_index{{{NODE}}}", "3000x90", "4900x90"),
    ],
    "HearthWarehouseBehind": [(f"hearth_backlog_bytes{{{NODE}}}", "300000000x90", "3000000x90")],
    "HearthElections": [(f"hearth_term{{{NODE}}}", "4x60 8x30", "4x60 5x30")],
    "HearthClockOff": [(f"hearth_clock_off_microseconds{{{NODE}}}", "3000000x90", "0x90")],
    "HearthLogAhead": [(f"hearth_log_ahead_seconds{{{NODE}}}", f"{DAY}x90", "0x90")],
    "HearthLogSetBack": [(f"hearth_log_set_back_timestamp_seconds{{{NODE}}}", "0x80 4800x10", "0x10 600x80")],
    "HearthWarehouseStuck": [
        (f"hearth_warehouse_stuck_seconds{{{NODE}}}", "0x80 60+60x10", "0x89 45"),
        (f"hearth_warehouse_left_seconds{{{NODE}}}", f"_x80 {DAY}x10", f"_x90 {DAY}"),
    ],
    "HearthRefusedEvents": [(f'hearth_dead_letters_total{{{NODE},door="mqtt"}}', "_x85 1x5", "9x90")],
    "HearthFeedStale": [(f'hearth_feed_stale{{{NODE},feed="f"}}', "1x90", "0x90")],
    # The leader alone is connected.
    "HearthBrokerAway": [
        (f'hearth_mqtt_connected{{{BROKER},instance="1"}}', "0x90", "0x90"),
        (f'hearth_mqtt_connected{{{BROKER},instance="2"}}', "1x80 0x10", "1x90"),
    ],
    "HearthBrokerForgot": [
        (f"hearth_mqtt_new_sessions_total{{{BROKER}}}", "1x85 2x5", "0x85 1x5"),
        (f"hearth_mqtt_connected{{{BROKER}}}", "1x90", "0x85 1x5"),
    ],
    "HearthPortFull": [(f'hearth_connections_refused_total{{{NODE},port="grpc"}}', "0x87 3x3", "3x90")],
    "HearthLakeInTrouble": [(f"hearth_lake_troubles{{{NODE}}}", "1x90", "0x87 1x3")],
    "HearthModelAway": [
        (f'hearth_model_ready{{{NODE},model="m",version="1"}}', "0x90", "0x90"),
        (f'hearth_model_state{{{NODE},model="m",version="1",state="active"}}', "1x90", "0x90"),
    ],
    "HearthModelDrift": [(f'hearth_model_drift_psi{{{NODE},model="m",version="1",feature="age"}}', "0.4x90", "0.1x90")],
    "HearthDiskFilling": [(f"hearth_disk_full_timestamp_seconds{{{NODE}}}", f"{29 * DAY}x90", f"{31 * DAY}x90")],
    "HearthFlushSlow": slow("hearth_log_flush_seconds", 0.5, 1),
    "HearthFlushHangs": [(f"hearth_log_flush_pending_seconds{{{NODE}}}", "0x85 60+60x5", "0x89 3")],
    "HearthMemoryLow": [
        (f"hearth_memory_resident_bytes{{{NODE}}}", "91x90", "89x90"),
        (f"hearth_memory_limit_bytes{{{NODE}}}", "100x90", "100x90"),
    ],
    "HearthScoringBehind": [(f'hearth_scorer_lag_seconds{{{NODE},model="m"}}', "9x90", "1x90")],
    "HearthDescriptorsLow": [
        (f"hearth_descriptors_open{{{NODE}}}", "1000x90", "900x90"),
        (f"hearth_descriptors_limit{{{NODE}}}", "1024x90", "1024x90"),
    ],
    # What is the caller's fault does not count.
    "HearthCallsFail": [
        (f'hearth_calls_total{{{NODE},call="c",status="Ok"}}', "0+90x90", "0+90x90"),
        (f'hearth_calls_total{{{NODE},call="c",status="Unavailable"}}', "0+10x90", "0+1x90"),
        (f'hearth_calls_total{{{NODE},call="c",status="NotFound"}}', "0x90", "0+50x90"),
    ],
    "HearthScoresSlow": slow("hearth_event_to_score_seconds", 2.5, 10),
    "HearthNoticesSlow": slow("hearth_event_to_notice_seconds", 10, 60),
    "HearthNoBackups": [(f"hearth_backup_configured{{{NODE}}}", "0x90", "0x30 1x60")],
    "HearthBackupLate": [
        (f'hearth_backup_success_timestamp_seconds{{{NODE},task="archive"}}', "600x90", "0+60x90"),
        (f'hearth_backup_late_after_seconds{{{NODE},task="archive"}}', "60x90", "60x90"),
    ],
    "HearthBackupFails": [(f'hearth_backup_failing{{{NODE},task="backup"}}', "1x90", "0x87 1x3")],
    "HearthCertificateExpires": [
        (f'hearth_certificate_expiry_timestamp_seconds{{{NODE},certificate="site"}}',
         f"{29 * DAY}x90", f"{31 * DAY}x90"),
    ],
    "HearthTokenExpires": [
        (f'hearth_token_expiry_timestamp_seconds{{{NODE},token="t"}}', f"{13 * DAY}x90", f"{15 * DAY}x90"),
    ],
    # A rolling upgrade takes less than an hour.
    "HearthVersionsDiffer": [
        (f'hearth_build_info{{{NODE},commit="old"}}', "1x90", "1x90"),
        ('hearth_build_info{group="a",instance="2",commit="new"}', "1x90", "_x50 1x40"),
    ],
}


def expressions() -> dict[str, str]:
    """What the panels ask, by title and letter, for all districts and a scrape a minute."""
    panels = json.loads(DASHBOARD.read_text(encoding="utf-8"))["panels"]
    return {f"{panel['title']} {target['refId']}":
            target["expr"].replace("$group", ".*").replace("$__rate_interval", "4m")
            for panel in panels for target in panel["targets"]}


def prometheus_program(name: str) -> str:
    """`prometheus` or `promtool`."""
    fetch = [REPOSITORY / "deploy/peers/fetch-prometheus", name]
    found = subprocess.run(fetch, capture_output=True, text=True, check=False)
    if found.returncode:
        pytest.skip(f"no {name}: {found.stderr.strip()}")
    return found.stdout.strip()
