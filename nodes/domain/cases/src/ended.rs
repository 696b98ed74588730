//! A case is closed, or the work on it done, while what it was about may go on.

use crate::{Alert, Writer};
use schema::OUTAGE;

impl Writer<'_> {
    /// Has the rules go on watching what a case was about that has just been closed or has got its feedback,
    /// and what was merged into it, of whichever home and by way of whichever other case.
    pub(crate) fn watch_on(&mut self, closed: &Alert) {
        if closed.kind == OUTAGE && !closed.is_open() {
            self.watchers.end_outage(closed.place());
        }
        let mut ended = vec![closed.clone()];
        while let Some(each) = ended.pop() {
            ended.extend(self.alerts.merged_into(&each.alert_id).cloned());
            self.watch_anew(&each);
        }
    }

    fn watch_anew(&mut self, closed: &Alert) {
        let place = closed.place();
        // Merged into one on which there is work it is still somebody's: the end of that will come by here.
        if self.open_case(&closed.kind, place).is_some_and(|open| open.done_us().is_none()) {
            return;
        }
        let linkage = &self.casework.linkage;
        let was_of = |kind: &str| {
            kind == closed.kind || linkage.same_hazard_as(kind).any(|other| other == closed.kind)
        };
        self.watchers.watch_anew(place, &was_of);
    }
}
