//! What must hold after every event.

use super::Run;
use super::reference::{Award, Benefit, MEALS_CEILING_FEN, at_end};
use claims::MonthDue;
use payouts::Account;
use std::collections::BTreeMap;

/// Up to the last month that can have been paid.
fn months(run: &Run, award: &Award) -> Vec<MonthDue> {
    let (state, now) = (&run.node.state, run.newest());
    let through =
        if award.benefit == Benefit::Meals { Benefit::Transit.batch_of(now) } else { now };
    state.subsidies().claims.months(run.claim(award), through, run.node.today, &state.answers())
}

/// The other households that have more for a month than they are due.
fn paid_too_much<'a>(
    run: &'a Run,
    award: &'a Award,
    month: policies::Month,
) -> impl Iterator<Item = &'a Award> {
    let others = run
        .world
        .awards
        .iter()
        .filter(|it| [it.benefit, award.benefit] == [Benefit::Dibao; 2] && it.id != award.id);
    others.filter(move |other| {
        let has = |it: &MonthDue| it.paid_fen + it.sent_fen + it.drafted_fen - it.recovered_fen;
        months(run, other)
            .iter()
            .any(|it| it.month == month && has(it) > run.world.due(other, month))
    })
}

pub(super) fn only_the_higher_is_due(run: &Run) {
    let mut due = std::collections::BTreeSet::new();
    for award in run.world.awards.iter().filter(|it| it.benefit <= Benefit::Care) {
        for it in months(run, award).iter().filter(|it| it.due_fen > 0) {
            assert!(
                due.insert((award.holder, it.month)),
                "{award:?} is due beside its rival: {it:?}"
            );
        }
    }
}

/// No draft pays a household in full for somebody whose share another household still has.
pub(super) fn nobody_is_counted_twice(run: &mut Run) {
    let mut counted = Vec::new();
    for award in
        run.world.awards.iter().filter(|it| it.benefit == Benefit::Dibao && it.manual.is_empty())
    {
        for it in months(run, award)
            .iter()
            .filter(|it| it.drafted_fen > 0 && it.due_fen == run.world.due(award, it.month))
        {
            let people = run.world.people.iter().enumerate().filter(|(_, person)| {
                person.counts(Benefit::Dibao, it.month)
                    && at_end(&person.home, it.month) == Some(award.holder)
            });
            for (who, _) in people {
                let was_paid = |other: &&Award| {
                    other.manual.is_empty()
                        && run.counted.contains(&(other.id.clone(), it.month, who))
                        && months(run, other).iter().any(|own| {
                            own.month == it.month
                                && own.paid_fen + own.sent_fen - own.recovered_fen
                                    > own.policy_fen.unwrap_or(i64::MAX)
                        })
                };
                let twice = paid_too_much(run, award, it.month).find(was_paid);
                assert!(twice.is_none(), "{who} is counted by {award:?} and {twice:?}: {it:?}");
                counted.push((award.id.clone(), it.month, who));
            }
        }
    }
    run.counted.extend(counted);
}

/// Returns how many months equal the reference. The others wait for a person, and only a ceiling keeps them lower.
fn due_is_as_in_the_reference(run: &Run, award: &Award, months: &[MonthDue]) -> usize {
    let waits = |award: &Award| run.claim(award).look.is_some();
    let rival = match award.benefit {
        Benefit::OldAge => Some(Benefit::Care),
        Benefit::Care => Some(Benefit::OldAge),
        Benefit::Nursing => Some(Benefit::Hardship),
        _ => None,
    };
    if rival.and_then(|it| run.world.award(it, award.holder)).is_some_and(waits) {
        return 0;
    }
    let mut equal = 0;
    for month in award.granted.plus(-12).up_to(run.newest()) {
        let (found, due) =
            (months.iter().find(|it| it.month == month), run.world.due(award, month));
        let is_right = found.map_or(due == 0, |it| {
            let is_cut = it.due_fen > due && !it.is_supported();
            let needs_two = award.benefit == Benefit::Meals && due > MEALS_CEILING_FEN;
            assert!(!needs_two || it.due_fen == it.awarded_fen, "a raise did not wait: {it:?}");
            let is_withheld = it.due_fen < due && paid_too_much(run, award, month).next().is_some();
            it.due_fen == due || is_withheld || (waits(award) && (is_cut || needs_two))
        });
        assert!(
            is_right,
            "{} is due {due} for {month}: {found:?}\n{:?}",
            award.id,
            run.claim(award)
        );
        equal += usize::from(found.is_some_and(|it| due > 0 && it.due_fen == due));
    }
    equal
}

fn lines_are_payable(run: &Run, award: &Award, months: &[MonthDue]) {
    for it in months.iter().filter(|it| it.drafted_fen > 0) {
        let (state, when) = (&run.node.state, (it.month, run.node.today));
        let recipient =
            state.subsidies().claims.recipient(run.claim(award), when, &state.answers());
        let recipient = &run.world.people[recipient.parse::<usize>().unwrap()];
        // A household's arrears go to whoever is paid for it now.
        let is_there = it.month.up_to(run.now().max(it.month)).any(|month| {
            recipient.counts(award.benefit, month)
                && (month == it.month || award.benefit == Benefit::Dibao)
        });
        let runs = award.stopped.is_none_or(|from| it.month < from)
            && award.held_until < Some(run.newest());
        assert!(
            is_there && runs && award.benefit.batch_of(it.month) <= run.newest(),
            "{award:?} has a line: {it:?}"
        );
    }
}

fn ledger_of(run: &Run, people: &BTreeMap<String, i64>) -> String {
    let all = run.world.awards.iter().flat_map(|award| {
        let own = months(run, award).into_iter().filter(|it| people.contains_key(&it.resident));
        own.map(move |it| format!("{} {it:?}", award.id))
    });
    all.collect::<Vec<_>>().join("\n")
}

/// Paid plus owed less recoverable equals due, for each person. What was paid comes from the bank.
pub(super) fn money_adds_up(run: &Run) -> usize {
    let payouts = &run.node.state.subsidies().payouts;
    let mut rest = run.bank.received.clone();
    let mut add = |resident: &str, fen: i64| *rest.entry(resident.to_owned()).or_default() += fen;
    for line in payouts.batches().filter(|it| it.is_open()).flat_map(|it| payouts.lines_of(&it.id))
    {
        add(line.resident, line.fen);
    }
    for (account, fen) in payouts.accounts().balances() {
        if let Account::Recoverable { resident } = account {
            add(resident, -fen);
        }
    }
    let mut compared = 0;
    for award in &run.world.awards {
        let months = months(run, award);
        compared += due_is_as_in_the_reference(run, award, &months);
        lines_are_payable(run, award, &months);
        for it in months {
            // Recoverable as soon as the bank says that it was paid.
            let excess = it.paid_fen + it.sent_fen + it.credit_fen - it.recovered_fen - it.due_fen;
            add(
                &it.resident,
                it.owed_fen() - it.overpaid_fen() - excess.clamp(0, it.sent_fen) - it.due_fen,
            );
        }
    }
    rest.retain(|_, fen| *fen != 0);
    assert!(rest.is_empty(), "fen too many, by person: {rest:?}\n{}", ledger_of(run, &rest));
    assert_eq!(payouts.accounts().balances().map(|it| it.1).sum::<i64>(), 0);
    compared
}

/// After a draft, only what is held or not yet payable is still owed.
pub(super) fn nothing_is_left_out(run: &Run, batch: policies::Month) {
    for award in run.world.awards.iter().filter(|it| it.held_until < Some(batch)) {
        for it in months(run, award).iter().filter(|it| award.benefit.batch_of(it.month) <= batch) {
            assert_eq!(it.owed_fen(), 0, "{}: {it:?}", award.id);
        }
    }
}

/// By claim, of those that no rival can displace. A raise that no draft has decided may vanish, too.
pub(super) fn overpaid(run: &Run) -> BTreeMap<String, i64> {
    let awards = run
        .world
        .awards
        .iter()
        .filter(|it| !matches!(it.benefit, Benefit::OldAge | Benefit::Care | Benefit::Nursing));
    let awards = awards.filter(|it| months(run, it).iter().all(|it| it.due_fen <= it.awarded_fen));
    awards.map(|it| (it.id.clone(), run.node.state.answers().overpaid_fen(&it.id))).collect()
}
