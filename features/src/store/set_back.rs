//! The store when the log's time is set back.

use super::Store;
use crate::windows::bundle::Bundle;
use crate::windows::series::Series;
use crate::windows::zones::Zones;
use schema::calendar::SetBack;

impl Store {
    /// Forgets the readings that now lie ahead. What has left the windows meanwhile does not return.
    pub fn set_back(&mut self, back: SetBack) {
        // Replicas compact at different times, which an earlier log time would show.
        self.renew_all();
        for roster in &mut self.rosters {
            for slot in 0..roster.len() {
                let all = roster.series(slot).into_iter().flat_map(Bundle::iter);
                let ahead = all.filter(|series| series.head.last.at_us > back.to_us);
                let cut: Vec<Series<'static>> = ahead.map(|it| it.until(back.to_us)).collect();
                for series in &cut {
                    roster.edit(slot, |all| all.set(series));
                }
            }
        }
        (self.now_us, self.zones) = (back.to_us, Zones::at(back.to_us));
        self.samples.set_back(back);
        if let Some(running) = &mut self.backfill {
            running.side.set_back(back);
        }
    }
}
