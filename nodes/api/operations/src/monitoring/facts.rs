//! The measurements that both metrics and findings are made of. `None` is unknown.

use crate::OperationsApi;
use metrics::process::Usage;
use metrics::{Scrape, process};
use raft::{Disk, LogFigures};
use replica::{BackupStatus, Stuck};
use schema::calendar::{DAY_US, SetBack};

pub(super) const SECOND_US: i64 = 1_000_000;
/// A token that has expired and was not revoked is reported for so long.
const EXPIRED_REPORTED_US: i64 = 7 * DAY_US;
/// The tokens that expire first.
const TOKENS_MAX: usize = 20;
/// A disk that lasts longer is not filling.
const FORECAST_DAYS_MAX: f64 = 36_500.0;

#[derive(Debug)]
pub(crate) struct Facts {
    pub(super) now_us: i64,
    pub(super) is_leader: bool,
    pub(super) clock_off_us: i64,
    /// Nothing for a log that is not ahead of the clocks.
    pub(super) log_ahead_us: Option<i64>,
    pub(super) set_back: Option<SetBack>,
    pub(super) disk: Option<Disk>,
    /// Bytes a day.
    pub(super) disk_growth: Option<f64>,
    pub(super) log: LogFigures,
    /// The same some minutes ago.
    pub(super) earlier_log: LogFigures,
    pub(super) memory: Option<Usage>,
    pub(super) descriptors: Option<Usage>,
    sql_restarts: u64,
    pub(super) warehouse_damage: Option<String>,
    pub(super) damaged_warehouse_copies: u64,
    pub(super) stuck_warehouse: Option<Stuck>,
    /// The kind of each certificate, and when it expires.
    pub(super) certificates: Vec<(&'static str, i64)>,
    /// When each service token expires, and its id; the first to expire comes first.
    pub(super) tokens: Vec<(i64, String)>,
    pub(super) backups: BackupStatus,
}

impl Facts {
    pub(crate) fn gather(api: &OperationsApi, status: &raft::Status) -> Self {
        let now_us = api.replica.raft().now_us();
        let certificates = api.accounts.guard.certificate_expiries().into_iter();
        Self {
            now_us,
            is_leader: status.leader_id == Some(status.node_id),
            clock_off_us: status.clock_off_us,
            log_ahead_us: api.replica.log_ahead_us(),
            set_back: api.replica.machine().last_set_back(),
            disk: status.disk,
            disk_growth: *api.monitor.disk_growth.lock(),
            log: status.log,
            earlier_log: api.monitor.flushes.lock().back().copied().unwrap_or_default(),
            memory: process::memory(),
            descriptors: process::descriptors(),
            sql_restarts: api.replica.warehouse().restarts().count,
            warehouse_damage: api.replica.warehouse().damage().map(str::to_owned),
            damaged_warehouse_copies: api.replica.warehouse().damaged_copies(),
            stuck_warehouse: api.replica.machine().stuck_warehouse(),
            certificates: certificates.map(|(kind, at_s)| (kind, at_s * SECOND_US)).collect(),
            tokens: tokens(api, now_us),
            backups: api.replica.metrics().backups.lock().clone(),
        }
    }

    /// When only the reserve will be left; `None` also for a disk that is not filling.
    pub(super) fn disk_full_us(&self) -> Option<i64> {
        let (disk, growth) = (self.disk?, self.disk_growth.filter(|growth| *growth > 0.0)?);
        let days = disk.free.saturating_sub(disk.reserve) as f64 / growth;
        (days < FORECAST_DAYS_MAX).then(|| self.now_us + (days * DAY_US as f64) as i64)
    }

    /// Seconds until the backlog of a stuck warehouse, or the disk, is full. The log cannot be trimmed meanwhile, and
    /// grows about as fast as the backlog.
    pub(super) fn warehouse_left_s(&self) -> Option<f64> {
        let Stuck { bytes_per_s, room_bytes, .. } = self.stuck_warehouse?;
        let on_disk = self.disk.map_or(u64::MAX, |it| it.free.saturating_sub(it.reserve) / 2);
        Some((room_bytes.min(on_disk) as f64 / bytes_per_s.max(1.0)).floor())
    }

    pub(crate) fn expose(&self, scrape: &mut Scrape) {
        let seconds = |us: i64| (us / SECOND_US) as f64;
        scrape.integer("hearth_clock_off_microseconds", &[], self.clock_off_us.unsigned_abs());
        scrape.float("hearth_log_ahead_seconds", &[], seconds(self.log_ahead_us.unwrap_or(0)));
        let set_back_s = self.set_back.map(|it| seconds(it.to_us));
        scrape.float("hearth_log_set_back_timestamp_seconds", &[], set_back_s.unwrap_or(0.0));
        if let Some(disk) = self.disk {
            scrape.integer("hearth_disk_free_bytes", &[], disk.free);
            scrape.integer("hearth_disk_size_bytes", &[], disk.size);
            scrape.integer("hearth_disk_reserve_bytes", &[], disk.reserve);
        }
        scrape.float("hearth_disk_full_timestamp_seconds", &[], self.disk_full_us().map(seconds));
        let LogFigures { flush_counts, flush_sum_us, flush_pending_ms, bytes, .. } = self.log;
        let bounds = LogFigures::FLUSH_BOUNDS_US;
        scrape.durations("hearth_log_flush_seconds", &[], &bounds, &flush_counts, flush_sum_us);
        scrape.float("hearth_log_flush_pending_seconds", &[], flush_pending_ms as f64 / 1e3);
        scrape.integer("hearth_log_bytes", &[], bytes);
        scrape.integer("hearth_sql_restarts_total", &[], self.sql_restarts);
        scrape.integer("hearth_warehouse_damaged", &[], self.warehouse_damage.is_some().into());
        scrape.integer("hearth_warehouse_damaged_copies", &[], self.damaged_warehouse_copies);
        let stuck_s = self.stuck_warehouse.map_or(0, |it| it.since.as_secs());
        scrape.integer("hearth_warehouse_stuck_seconds", &[], stuck_s);
        scrape.float("hearth_warehouse_left_seconds", &[], self.warehouse_left_s());
        for (usage, used, limit) in [
            (self.memory, "hearth_memory_resident_bytes", "hearth_memory_limit_bytes"),
            (self.descriptors, "hearth_descriptors_open", "hearth_descriptors_limit"),
        ] {
            scrape.float(used, &[], usage.map(|usage| usage.used as f64));
            scrape.float(limit, &[], usage.map(|usage| usage.limit as f64));
        }
        for (kind, at_us) in &self.certificates {
            scrape.float("hearth_certificate_expiry_timestamp_seconds", &[*kind], seconds(*at_us));
        }
        for (at_us, id) in &self.tokens {
            scrape.float("hearth_token_expiry_timestamp_seconds", &[id.as_str()], seconds(*at_us));
        }
        let backups = &self.backups;
        scrape.integer("hearth_backup_configured", &[], backups.schedule.is_some().into());
        for task in self.backup_tasks() {
            let labels = [task.name];
            scrape.integer("hearth_backup_failing", &labels, task.error.is_some().into());
            scrape.float("hearth_backup_late_after_seconds", &labels, seconds(task.late_after_us));
            let succeeded_us = backups.is_known.then(|| task.succeeded_us.unwrap_or(0));
            let succeeded_s = succeeded_us.map(seconds);
            scrape.float("hearth_backup_success_timestamp_seconds", &labels, succeeded_s);
        }
        if self.is_leader && backups.is_known {
            scrape.integer("hearth_backup_added_bytes", &[], backups.last_backup_bytes);
            let missing = backups.missing_lake_files as u64;
            scrape.integer("hearth_backup_missing_lake_files", &[], missing);
        }
    }

    /// Empty unless this node leads and has a schedule.
    pub(super) fn backup_tasks(&self) -> Vec<BackupTask<'_>> {
        let status = &self.backups;
        let Some(schedule) = status.schedule.as_ref().filter(|_| self.is_leader) else {
            return Vec::new();
        };
        let tasks = [
            ("backup", status.last_backup_us, &status.backup_error, schedule.every_seconds),
            ("archive", status.archived_us, &status.archive_error, schedule.log_seconds),
            ("verify", status.verified_us, &status.verify_error, schedule.verify_every_seconds),
        ];
        let scheduled = tasks.into_iter().filter(|(.., every_s)| *every_s > 0);
        let tasks = scheduled.map(|(name, succeeded_us, error, every_s)| BackupTask {
            name,
            succeeded_us,
            error: error.as_deref(),
            // Half an interval of grace, and at least 40 seconds.
            late_after_us: (every_s as i64)
                .saturating_add((every_s as i64 / 2).max(40))
                .saturating_mul(SECOND_US),
        });
        tasks.collect()
    }
}

pub(super) struct BackupTask<'a> {
    pub(super) name: &'static str,
    pub(super) succeeded_us: Option<i64>,
    pub(super) error: Option<&'a str>,
    pub(super) late_after_us: i64,
}

fn tokens(api: &OperationsApi, now_us: i64) -> Vec<(i64, String)> {
    let state = api.replica.machine().read();
    let access = state.access();
    let passes = access.accounts().flat_map(|account| access.passes_of(&account.name));
    let mut tokens: Vec<_> =
        passes.filter_map(|pass| Some((pass.token()?.ends_us, pass.id.clone()))).collect();
    tokens.retain(|(ends_us, _)| *ends_us > now_us - EXPIRED_REPORTED_US);
    tokens.sort_unstable();
    tokens.truncate(TOKENS_MAX);
    tokens
}
