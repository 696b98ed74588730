//! How everybody matches, and by what.

use crate::assessments::Assessments;
use crate::entitlements::{Records, Transition, row_of};
use crate::marks::{Everybody, Marks, Matched};
use crate::moment::Moment;
use crate::policies_in_force::{PoliciesInForce, Turns};
use crate::round::{Round, earlier};
use policies::Date;
use schema::hash_of;
use std::collections::BTreeSet;
use std::sync::Arc;

/// What people are matched by, beside the rows of the registers.
#[derive(Clone, Debug)]
pub(crate) struct View {
    pub(crate) policies: Arc<PoliciesInForce>,
    /// How the codes of regions in the district begin.
    pub(crate) district: Option<String>,
    /// Of a group only the highest amount is due, and what some policies pay is income for others.
    pub(crate) combines_policies: bool,
    pub(crate) moment: Moment,
    pub(crate) turns: Turns,
}

#[derive(Debug)]
pub(crate) struct Matches {
    pub(crate) view: View,
    pub(crate) everybody: Everybody,
    /// No later than the first day on which time alone changes somebody's marks, and all of them.
    pub(crate) soonest: Option<Date>,
    pub(crate) next_version: Option<Date>,
}

impl View {
    pub(crate) fn new(
        policies: Arc<PoliciesInForce>,
        district: Option<String>,
        moment: Moment,
    ) -> Self {
        let turns = Turns::of(&policies, &moment);
        Self { policies, district, combines_policies: true, moment, turns }
    }

    /// The same on another day.
    pub(crate) fn pass_to(&mut self, moment: Moment) {
        if self.moment != moment {
            self.turns = Turns::of(&self.policies, &moment);
            self.moment = moment;
        }
    }
}

impl Default for Matches {
    fn default() -> Self {
        let view = View::new(Arc::default(), None, Moment::at(0, &schema::Zone::DEFAULT));
        Self::new(view, Everybody::default())
    }
}

impl Matches {
    pub(crate) fn new(view: View, everybody: Everybody) -> Self {
        let all = view.policies.all.iter();
        let next = all.filter_map(|each| each.known.policy.next_version(view.moment.today));
        let (next_version, soonest) = (next.min(), everybody.soonest());
        Self { view, everybody, soonest, next_version }
    }

    /// Matches some people again, and tells what is another way than before.
    pub(crate) fn match_again(
        &mut self,
        keys: &BTreeSet<String>,
        records: Records<'_>,
        tell: &mut dyn FnMut(Transition<'_>),
    ) {
        if keys.is_empty() {
            return;
        }
        let Self { view, everybody, soonest, .. } = self;
        let mut round = Round::new(view, (records, Assessments::Kept(records.rows)));
        for key in keys {
            let marks =
                row_of(records.rows, key).map_or_else(Marks::default, |row| round.marks(key, &row));
            *soonest = earlier(*soonest, marks.next());
            let before = everybody.put(hash_of(key.as_bytes()), marks);
            tell_changes(key, (&view.policies, before), (&view.policies, marks), tell);
        }
    }

    /// Tells how some people match in another way than by older matches.
    pub(crate) fn tell(
        &self,
        old: &Self,
        keys: &BTreeSet<String>,
        tell: &mut dyn FnMut(Transition<'_>),
    ) {
        for key in keys {
            let (before, after) = (old.everybody.get(key), self.everybody.get(key));
            tell_changes(key, (&old.view.policies, before), (&self.view.policies, after), tell);
        }
    }
}

/// The policies that somebody begins or ceases to match in full. A bit may have been another policy's before.
fn tell_changes(
    resident: &str,
    (old, before): (&PoliciesInForce, Marks),
    (new, after): (&PoliciesInForce, Marks),
    tell: &mut dyn FnMut(Transition<'_>),
) {
    let is_same = std::ptr::eq(old, new);
    let mut left = if is_same { after.full ^ before.full } else { before.full | after.full };
    while left != 0 {
        let slot = left.trailing_zeros() as u8;
        left &= left - 1;
        let (was, is) = (old.id_of(slot), new.id_of(slot));
        let (before, after) = (before.of(slot), after.of(slot));
        let mut say = |policy: Option<&str>, before: Matched, after: Matched| {
            let is_news = (before == Matched::Full) != (after == Matched::Full);
            if let Some(policy) = policy.filter(|_| is_news) {
                tell(Transition { resident, policy, before, after });
            }
        };
        if was == is {
            say(is, before, after);
        } else {
            say(was, before, Matched::None);
            say(is, Matched::None, after);
        }
    }
}
