//! What can happen. Each event goes to the reference and to the node, and returns `None` if it did not apply.

use super::reference::{Award, Benefit, Dated, Person, at_end};
use super::{Run, bank, checks, texts};
use claims::{Application, ClaimStep, Grant};
use payouts::{ClaimState, CollectedBy, PayoutStep, RecoveryStep};
use policies::{Date, Month};
use rand::RngExt as _;
use rand::seq::IteratorRandom as _;
use schema::table::Cell;

type Event = (&'static str, u32, fn(&mut Run) -> Option<String>);

/// With their weights. The first [`BEFORE_UPGRADE`] need no past of the registers.
pub(super) const EVENTS: [Event; 23] = [
    ("days pass", 12, days_pass),
    ("application", 16, application),
    ("draft", 6, draft),
    ("batches advance", 16, advance),
    ("text", 3, text),
    ("stop", 2, stop),
    ("hold", 2, hold),
    ("kill", 2, kill),
    ("birth", 1, birth),
    ("death", 2, death),
    ("move", 2, departure),
    ("split", 1, |run| change_household(run, true)),
    ("marriage", 1, |run| change_household(run, false)),
    ("draft ahead", 2, |run| draft_in(run, 1)),
    ("cancellation", 2, cancellation),
    ("income", 4, income),
    ("disability", 4, disability),
    ("manual amount", 1, manual_amount),
    ("cuts", 4, decide_cuts),
    ("recovery", 3, recovery),
    ("repayment", 1, |run| collect(run, CollectedBy::Repaid)),
    ("offset", 3, |run| collect(run, CollectedBy::Offset)),
    ("withdrawal", 1, withdrawal),
];
pub(super) const BEFORE_UPGRADE: usize = 8;

fn days_pass(run: &mut Run) -> Option<String> {
    run.node.today = Date::of_days(run.node.today.days() + run.dice.random_range(1..40))?;
    Some(String::new())
}

fn kill(run: &mut Run) -> Option<String> {
    run.node.kill();
    run.node
        .state
        .subsidies()
        .payouts
        .batches()
        .find(|it| it.is_open())
        .map(|it| format!("during {}", it.id))
}

fn somebody(run: &mut Run, wanted: impl Fn(&Person) -> bool) -> Option<usize> {
    (0..run.world.people.len()).filter(|it| wanted(&run.world.people[*it])).choose(&mut run.dice)
}

fn somebody_here(run: &mut Run) -> Option<usize> {
    let now = run.now();
    somebody(run, |it| it.counts(Benefit::Nursing, now))
}

/// Up to five months ago.
fn lately(run: &mut Run, not_before: Date) -> Date {
    Date::of_days(run.node.today.days() - run.dice.random_range(0..150)).unwrap().max(not_before)
}

/// The day of a late row, or of an earlier row that is corrected.
fn late_or_corrected(run: &mut Run, days: &[Date]) -> Date {
    if run.dice.random_ratio(1, 3) {
        days[run.dice.random_range(0..days.len())]
    } else {
        lately(run, days[0])
    }
}

fn report_size(run: &mut Run, home: usize, day: Date) {
    let size = run.world.members(home, day.month()).count() as i64;
    run.node.report(("household", home), day, &[("size", Cell::Int(size))]);
}

fn report_income(run: &mut Run, home: usize, day: Date) -> i64 {
    let fen = run.dice.random_range(40_000..120_000);
    run.world.incomes[home].insert(day, fen);
    run.node.report(("household", home), day, &[("income_pc", Cell::Real(fen as f64 / 100.0))]);
    fen
}

pub(super) fn new_home(run: &mut Run, day: Date) -> usize {
    let home = run.world.incomes.len();
    run.world.incomes.push(Dated::new());
    report_income(run, home, day);
    home
}

pub(super) fn register(run: &mut Run, home: usize, born: Month, day: Date) {
    let disabled: bool = run.dice.random();
    let cells = [
        ("birth_ym", Cell::text(born.to_string())),
        ("household_id", Cell::text(home.to_string())),
        ("status", Cell::text("living")),
        ("disab_level", Cell::Int(2 * i64::from(disabled))),
    ];
    run.node.report(("resident", run.world.people.len()), day, &cells);
    let (disabled, away) = ([(day, disabled)].into(), [(day, false)].into());
    run.world.people.push(Person { born, died: None, home: [(day, home)].into(), disabled, away });
    report_size(run, home, day);
}

fn birth(run: &mut Run) -> Option<String> {
    let (parent, today) = (somebody_here(run)?, run.node.today);
    let home = at_end(&run.world.people[parent].home, today.month())?;
    register(run, home, today.month(), today);
    Some(format!("in household {home}"))
}

/// Reported late, and sometimes taken back.
fn death(run: &mut Run) -> Option<String> {
    let who = somebody(run, |_| true)?;
    let day = lately(run, *run.world.people[who].away.last_key_value()?.0);
    let died = &mut run.world.people[who].died;
    *died = died.xor(Some(day.month()));
    let cell = died.map_or(Cell::Null, |_| Cell::Date(day.days()));
    run.node.report(("resident", who), run.node.today, &[("death_date", cell)]);
    Some(format!("of {who}: {:?}", died.map(|_| day.to_string())))
}

fn departure(run: &mut Run) -> Option<String> {
    let who = somebody(run, |it| it.died.is_none())?;
    let (&since, &was_away) = run.world.people[who].away.last_key_value()?;
    let day = Some(lately(run, since)).filter(|it| *it > since)?;
    run.world.people[who].away.insert(day, !was_away);
    let status = if was_away { "living" } else { "moved" };
    run.node.report(("resident", who), day, &[("status", Cell::text(status))]);
    Some(format!("{who} is {status} from {day}"))
}

/// Reported late. Somebody stays behind.
fn change_household(run: &mut Run, is_new: bool) -> Option<String> {
    let (who, host, now) = (somebody_here(run)?, somebody_here(run)?, run.now());
    let last = *run.world.people.iter().flat_map(|it| it.home.keys()).max()?;
    let day = Some(lately(run, last)).filter(|it| *it > last)?;
    let old = at_end(&run.world.people[who].home, now)?;
    run.world.members(old, now).filter(|it| it.counts(Benefit::Nursing, now)).nth(1)?;
    let new = if is_new {
        new_home(run, day)
    } else {
        at_end(&run.world.people[host].home, now).filter(|it| *it != old)?
    };
    run.world.people[who].home.insert(day, new);
    run.node.report(("resident", who), day, &[("household_id", Cell::text(new.to_string()))]);
    report_size(run, old, day);
    report_size(run, new, day);
    Some(format!("{who} leaves household {old} for {new} on {day}"))
}

fn income(run: &mut Run) -> Option<String> {
    let home = (0..run.world.incomes.len()).choose(&mut run.dice)?;
    let days: Vec<Date> = run.world.incomes[home].keys().copied().collect();
    let day = late_or_corrected(run, &days);
    Some(format!("of household {home} is {} from {day}", report_income(run, home, day)))
}

fn disability(run: &mut Run) -> Option<String> {
    let who = somebody(run, |_| true)?;
    let days: Vec<Date> = run.world.people[who].disabled.keys().copied().collect();
    let (day, disabled) = (late_or_corrected(run, &days), run.dice.random());
    run.world.people[who].disabled.insert(day, disabled);
    run.node.report(("resident", who), day, &[("disab_level", Cell::Int(2 * i64::from(disabled)))]);
    Some(format!("of {who} is {disabled} from {day}"))
}

pub(super) fn set_rate(run: &mut Run, benefit: Benefit, from: Month) -> i64 {
    let fen =
        run.dice.random_range(10_000..30_000) + if benefit == Benefit::Dibao { 90_000 } else { 0 };
    let rates = run.world.rates.entry(benefit).or_default();
    rates.insert(from.first(), fen);
    run.node.enact(texts::policy(benefit, rates));
    fen
}

fn text(run: &mut Run) -> Option<String> {
    let benefit = *run.world.rates.keys().choose(&mut run.dice)?;
    let from = run.now().plus(run.dice.random_range(-12..=1));
    Some(format!("{benefit:?} has {} from {from}", set_rate(run, benefit, from)))
}

/// Its grants go on until a new text is in force.
fn withdrawal(run: &mut Run) -> Option<String> {
    let benefit = if run.dice.random() { Benefit::OldAge } else { Benefit::Care };
    let [policy, actor, reason] = [&format!("{benefit:?}"), "wang", "废止"].map(str::to_owned);
    let digest = run.node.state.subsidies().entitlements.texts().current(&policy)?.digest.clone();
    run.node.apply(&state::Command::WithdrawPolicy { policy, digest, actor, reason }).unwrap();
    run.node.settle();
    checks::only_the_higher_is_due(run);
    let next = run.now().plus(1);
    Some(format!("of {benefit:?}, which has {} from {next}", set_rate(run, benefit, next)))
}

fn application(run: &mut Run) -> Option<String> {
    let (applicant, granted) = (somebody_here(run)?, run.now());
    let benefit = *run.world.rates.keys().choose(&mut run.dice)?;
    let id = format!("{benefit:?}-{applicant}-{}", run.world.awards.len());
    let holder = if benefit == Benefit::Dibao {
        at_end(&run.world.people[applicant].home, granted)?
    } else {
        applicant
    };
    let award = Award {
        id: id.clone(),
        benefit,
        holder,
        granted,
        stopped: None,
        held_until: None,
        manual: Dated::new(),
    };
    let open = |_| {
        let (resident, policy) = (applicant.to_string(), format!("{benefit:?}"));
        let (channel, by) = ("counter".to_owned(), "li".to_owned());
        ClaimStep::Open(Application {
            claim: id.clone(),
            resident,
            policy,
            channel,
            by,
            ..Application::default()
        })
    };
    if let Some(earlier) = run.world.award(benefit, holder) {
        if run.is_upgraded() && earlier.stopped.is_none() {
            assert!(run.node.decide(&id, open).is_err(), "{id} doubles {earlier:?}");
        }
        return None;
    }
    // Hardship that is still being paid excludes nursing.
    let may_be_excluded =
        benefit == Benefit::Nursing && run.world.award(Benefit::Hardship, applicant).is_some();
    // Who has split off may have been paid for the old household in this month.
    let is_early = benefit == Benefit::Dibao
        && run.world.awards.iter().filter(|it| it.benefit == benefit).any(|it| {
            let claims = &run.node.state.subsidies().claims;
            claims.applicant(run.claim(it), granted).parse::<usize>() == Ok(applicant)
        });
    if may_be_excluded || is_early || run.world.due(&award, granted) == 0 {
        return None;
    }
    run.node.decide(&id, open).expect(&id);
    run.node.decide(&id, |said| ClaimStep::Grant(said, Grant::default())).expect(&id);
    run.world.awards.push(award);
    Some(id)
}

/// A step may be refused for its month or because the grant does not run, and for nothing else.
fn unless_impossible(result: Result<(), schema::Refusal>) -> Option<()> {
    let causes = [
        "it is ended",
        "it is stopped",
        "begins with",
        "a hold ends",
        "is not held",
        "is held already",
    ];
    let is_expected = |text: &str| causes.iter().any(|it| text.contains(it));
    result.inspect_err(|it| assert!(is_expected(&it.to_string()), "{it}")).ok()
}

fn stop(run: &mut Run) -> Option<String> {
    let from = run.now().plus(run.dice.random_range(-2..=1));
    let award = run.world.awards.iter_mut().choose(&mut run.dice)?;
    let step = |said| {
        if award.stopped.is_some() { ClaimStep::Annul(said) } else { ClaimStep::Stop(said, from) }
    };
    unless_impossible(run.node.decide(&award.id, step))?;
    award.stopped = award.stopped.xor(Some(from));
    Some(format!("{} from {:?}", award.id, award.stopped.map(|it| it.to_string())))
}

fn hold(run: &mut Run) -> Option<String> {
    let now = run.now();
    let award = run.world.awards.iter_mut().choose(&mut run.dice)?;
    let until = (award.held_until < Some(now)).then(|| now.plus(run.dice.random_range(0..4)));
    let step = |said| {
        if let Some(until) = until { ClaimStep::Hold(said, until) } else { ClaimStep::Resume(said) }
    };
    unless_impossible(run.node.decide(&award.id, step))?;
    award.held_until = until;
    Some(format!("{} until {:?}", award.id, until.map(|it| it.to_string())))
}

fn manual_amount(run: &mut Run) -> Option<String> {
    // Otherwise the change would also decide to leave the earlier months as they are.
    decide_cuts(run);
    let (now, fen) = (run.now(), run.dice.random_range(1..40_000));
    let award = run.world.awards.iter_mut().choose(&mut run.dice)?;
    unless_impossible(run.node.decide(&award.id, |said| ClaimStep::Change(said, now, fen)))?;
    award.manual.insert(now.first(), fen);
    Some(format!("{} gets {fen}", award.id))
}

/// A clerk works through the `look` list, and nothing else.
pub(super) fn decide_cuts(run: &mut Run) -> Option<String> {
    let mut decided = Vec::new();
    while let Some(at) = run.world.awards.iter().position(|it| run.claim(it).look.is_some()) {
        let award = &mut run.world.awards[at];
        run.node.decide(&award.id, ClaimStep::Recalculate).expect(&award.id);
        run.node.settle();
        award.manual.clear();
        assert!(!decided.contains(&award.id), "{} stays on the list", award.id);
        decided.push(award.id.clone());
    }
    (!decided.is_empty()).then(|| decided.join(" "))
}

pub(super) fn draft(run: &mut Run) -> Option<String> {
    draft_in(run, 0)
}

fn cancellation(run: &mut Run) -> Option<String> {
    let id = run.node.state.subsidies().payouts.batches().find(|it| it.is_open())?.id.clone();
    let (batch, actor, reason) = (id.clone(), "wang".to_owned(), "重做".to_owned());
    run.node.pay(PayoutStep::Cancel { batch, actor, reason }).unwrap();
    Some(id)
}

fn draft_in(run: &mut Run, months: i32) -> Option<String> {
    let month = run.now().plus(months);
    // Released programs draw up the months in sequence.
    if let Some(drawn) = run.node.state.subsidies().claims.drawn().filter(|_| !run.is_upgraded()) {
        for skipped in drawn.plus(1).up_to(month.plus(-1)) {
            bank::draft(&mut run.node, skipped);
        }
    }
    let batch = bank::draft(&mut run.node, month);
    if run.is_upgraded() {
        checks::nothing_is_left_out(run, month);
        checks::nobody_is_counted_twice(run);
    }
    batch
}

fn advance(run: &mut Run) -> Option<String> {
    run.bank.advance(&mut run.node, || run.dice.random_ratio(1, 8)).then(String::new)
}

fn recovery(run: &mut Run) -> Option<String> {
    let overpaid =
        run.world.awards.iter().map(|it| (&it.id, run.node.state.answers().overpaid_fen(&it.id)));
    let (id, all) = overpaid.filter(|it| it.1 > 0).choose(&mut run.dice)?;
    let fen = run.dice.random_range(1..=2 * all).min(all);
    run.node.decide(id, |said| ClaimStep::Recover(said, fen)).expect(id);
    Some(format!("{fen} of {id}"))
}

fn collect(run: &mut Run, by: CollectedBy) -> Option<String> {
    let debts =
        run.node.state.subsidies().payouts.claims().filter(|it| it.state == ClaimState::TakenUp);
    let debt = debts.choose(&mut run.dice)?.clone();
    let fen = run.dice.random_range(1..=debt.left);
    let (claim, month, actor) =
        (debt.id.clone(), run.now().to_string().parse().unwrap(), "li".to_owned());
    let step = RecoveryStep::Collect {
        claim,
        turn: debt.turns + 1,
        by,
        month,
        fen,
        actor,
        objection_open: false,
    };
    run.node.pay(PayoutStep::Recover(step)).ok()?;
    if by == CollectedBy::Repaid {
        *run.bank.received.entry(debt.resident).or_default() -= fen;
    }
    Some(format!("{fen} of {}", debt.id))
}
