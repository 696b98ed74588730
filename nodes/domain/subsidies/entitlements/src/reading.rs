//! Who is entitled to what, for people who ask.

use crate::answered::Asked;
use crate::assessments::Assessments;
use crate::entitlements::{Entitlements, Records, key_of, row_of};
use crate::layout::Register;
use crate::marks::Matched;
use crate::moment::Moment;
use crate::person::Person;
use crate::round::earlier;
use policies::{Date, Exact, Lack, Outcome, Policy, Rounding};
use registers::Rows;
use schema::{Cells, Refusal};
use std::collections::BTreeMap;

/// So many people are looked at for a page: nobody who writes has to wait for it.
const LOOKED_AT: usize = 20_000;

/// How somebody matches one policy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Due {
    pub policy: String,
    /// In Chinese.
    pub name: String,
    pub matched: Matched,
    /// For the month, to the nearest fen; 0 unless all is known.
    pub amount_fen: i64,
    /// The shortest list of what is missing.
    pub missing: Vec<Lack>,
    /// The first day on which time alone can change it.
    pub next_date: Option<Date>,
    /// All needs hold, and another policy is due in its place: of both only the higher amount is paid.
    pub outdone_by: Option<String>,
}

/// Some of those who were asked for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Page {
    pub residents: Vec<String>,
    /// The key to go on behind; empty after the last. A page can be short, or empty, and still not be the last.
    pub behind: String,
}

impl Entitlements {
    /// How a resident matches every policy in force, by their ids. Nothing for who has died or moved away.
    pub fn of(
        &self,
        resident: &str,
        now_us: i64,
        records: Records<'_>,
    ) -> Result<Vec<Due>, Refusal> {
        let moment = Moment::at(now_us, &self.zone);
        let Some(row) = row_of(records.rows, resident) else {
            return Err(Refusal::not_found(schema::text::shared::resident_not_registered(
                resident,
            )));
        };
        if records.rows.is_restricted(resident) {
            return Err(Refusal::precondition(format!(
                "{resident} is restricted, so no policy is matched"
            )));
        }
        if records.rows.population(moment.day).has_gone(&row) {
            return Ok(Vec::new());
        }
        let ids = self.texts.in_force().map(|text| text.policy_id.as_str());
        let due = ids.map(|policy| self.due((policy, resident), &row, moment, records));
        let (mut due, amounts): (Vec<Due>, Vec<Exact>) =
            due.collect::<Result<Vec<_>, _>>()?.into_iter().unzip();
        self.only_the_highest(&mut due, &amounts);
        Ok(due)
    }

    /// Of a group of policies that are due in full, one is.
    fn only_the_highest(&self, due: &mut [Due], amounts: &[Exact]) {
        let slot = |due: &Due| self.policies.get(&due.policy).map(|placed| placed.slot);
        let full = due.iter().zip(amounts).filter(|(due, _)| due.matched == Matched::Full);
        let full: Vec<(u8, Exact)> =
            full.filter_map(|(due, amount)| Some((slot(due)?, *amount))).collect();
        let outdone = self.policies.outdone(&full);
        for each in due {
            let Some(own) = slot(each).filter(|slot| outdone >> slot & 1 == 1) else { continue };
            let mut groups = self.policies.highest.iter();
            let group = groups.find(|group| group.contains(&own)).into_iter().flatten();
            let is_paid =
                |slot: &u8| outdone >> slot & 1 == 0 && full.iter().any(|each| each.0 == *slot);
            let paid = group.copied().find(is_paid);
            each.outdone_by = paid.and_then(|slot| self.policies.id_of(slot)).map(str::to_owned);
            (each.matched, each.amount_fen) = (Matched::None, 0);
        }
    }

    fn due(
        &self,
        (policy, resident): (&str, &str),
        row: &Cells<'_>,
        moment: Moment,
        records: Records<'_>,
    ) -> Result<(Due, Exact), Refusal> {
        let (month, known_on) = (moment.month, moment.today);
        let asked = Asked {
            policy,
            resident,
            month,
            known_on,
            told: &[],
            own: policies::OwnGrant::default(),
        };
        let answer = self.answer(&asked, records)?.answer;
        let known = self.policies.get(policy).map(|placed| &placed.known);
        // What a paper proves ends with it.
        let of_papers = known.and_then(|known| {
            let reads =
                |register: Register| known.own.iter().any(|source| source.register == register);
            let looked = (reads, &Assessments::Kept(records.rows));
            Person::find(records.rows, (resident, row.clone()), &moment, looked).turn
        });
        let (matched, amount, missing) = match answer.outcome {
            Outcome::Full(amount) => (Matched::Full, Some(amount), Vec::new()),
            Outcome::Partial(ways) => {
                (Matched::Partial, None, ways.into_iter().next().unwrap_or_default())
            }
            Outcome::None(_) | Outcome::NotInForce => (Matched::None, None, Vec::new()),
        };
        let fen =
            amount.and_then(|amount| amount.rounded(Rounding::Nearest, Exact::ONE)?.to_whole());
        let due = Due {
            policy: policy.to_owned(),
            name: known.map_or_default(|known| known.policy.name.zh.clone()),
            matched,
            amount_fen: fen.unwrap_or(0),
            missing,
            next_date: earlier(answer.next_date, of_papers),
            outdone_by: None,
        };
        Ok((due, amount.unwrap_or(Exact::ZERO)))
    }

    /// A policy in force.
    pub fn policy(&self, policy: &str) -> Option<&Policy> {
        self.policies.get(policy).map(|placed| &placed.known.policy)
    }

    /// A policy in force, or its last text if it was withdrawn.
    pub fn last_policy(&self, id: &str) -> Option<&Policy> {
        let mut retired = self.policies.retired.iter().map(|known| &known.policy);
        self.policy(id).or_else(|| retired.find(|policy| policy.id == id))
    }

    /// The groups of `higher_of`. The grants of a withdrawn policy go on, so it may have to stay in its group.
    pub fn groups(&self, with_withdrawn: bool) -> &policies::Together {
        if with_withdrawn { &self.policies.with_retired } else { &self.policies.together }
    }

    /// How the codes of regions in the district begin.
    pub fn district(&self) -> Option<&str> {
        self.district.as_deref()
    }

    /// How many people match each policy in full, and in part. One that everybody is still being matched with has no
    /// counts yet.
    pub fn counts(&self) -> BTreeMap<&str, (u64, u64)> {
        let counts = self.shown.everybody.counts();
        let all = self.shown.view.policies.all.iter();
        all.map(|each| (each.known.policy.id.as_str(), counts[usize::from(each.slot)])).collect()
    }

    /// How a resident matches a policy, as it was found when something changed last.
    pub fn matched(&self, policy: &str, resident: &str) -> Matched {
        let marks = self.shown.everybody.get(resident);
        self.shown.view.policies.get(policy).map_or(Matched::None, |placed| marks.of(placed.slot))
    }

    /// Some of those who match a policy in a way, behind a key and in the order of keys.
    pub fn who(
        &self,
        (policy, matched): (&str, Matched),
        behind: &str,
        count: usize,
        rows: &Rows,
    ) -> Result<Page, Refusal> {
        let slot = self.shown.view.policies.get(policy).map(|placed| placed.slot);
        let slot = slot.ok_or_else(|| match self.policies.get(policy) {
            Some(_) => Refusal::precondition(format!(
                "everybody is being matched with {policy:?}: ask again in a moment"
            )),
            None => Refusal::not_found(format!("no text of policy {policy:?} is in force")),
        })?;
        let mut page = Page::default();
        for (at, row) in rows.after("resident", behind).enumerate() {
            let Some(key) = key_of(&row) else { continue };
            if self.shown.everybody.get(key).of(slot) == matched && !rows.is_restricted(key) {
                page.residents.push(key.to_owned());
            }
            if page.residents.len() >= count || at + 1 == LOOKED_AT {
                key.clone_into(&mut page.behind);
                break;
            }
        }
        Ok(page)
    }
}
