//! While a model scores a home's stillness, the inactivity rules keep learning and open nothing. Their finding is made
//! again every minute, so that it opens its case as soon as the model no longer scores the home.

use super::engine::Conditions;
use super::kept::Timer;
use super::tick;
use super::verdict::Verdict;
use registers::Directory;
use schema::calendar::MINUTE_US;

/// Has the rules that have fired with this kind of alert in a home fire again later, unless somebody moves.
pub fn yield_stillness(conditions: &mut Conditions, slot: u32, alert: &str) {
    let Conditions { kept, plan, .. } = conditions;
    for (rule, idle) in (0..).zip(&plan.idle) {
        if *idle.alert == *alert && kept.idle.contains_key(&(slot, rule)) {
            kept.timers.insert(kept.now_us + MINUTE_US, Timer::Yielded(slot, rule));
        }
    }
}

pub(super) fn look_at_yielded(
    conditions: &mut Conditions,
    slot: u32,
    rule: u8,
    registers: Directory<'_>,
    out: &mut Vec<Verdict>,
) {
    let is_still = conditions.kept.idle.contains_key(&(slot, rule));
    let home = conditions.kept.homes.get(slot as usize).filter(|_| is_still);
    if let Some(due) = home.and_then(|home| conditions.due_anew(slot, rule, home.moved))
        && let Some(later) = conditions.fire_if_still(slot, rule, due, registers, out)
    {
        conditions.kept.timers.insert(tick::to_us(later), Timer::Yielded(slot, rule));
    }
}
