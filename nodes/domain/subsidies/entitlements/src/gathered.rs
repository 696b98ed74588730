//! Everything that a policy reads of one person for one month. The short answer and the recorded inputs both come
//! from it.

use crate::answered::Asked;
use crate::assessments::Assessments;
use crate::dated::Dated;
use crate::entitlements::{Entitlements, Records, row_of};
use crate::help::help_until;
use crate::income::Income;
use crate::inputs::{Input, Of};
use crate::layout::{Register, column};
use crate::moment::Moment;
use crate::person::{Person, Value};
use crate::policies_in_force::Known;
use crate::round::{bits, members};
use crate::source::{ABSENT, Source};
use policies::{Date, Fact, Given, InForce, People, Verdict, declared};
use registers::feeds::source_of;
use schema::{CellRef, Cells, Refusal};

pub(crate) struct Gathered<'a> {
    entitlements: &'a Entitlements,
    known: &'a Known,
    asked: Asked<'a>,
    records: Records<'a>,
    moment: Moment,
    /// `None` as long as some node reads the present rows for every month.
    dated: Option<Dated<'a>>,
    resident: Cells<'a>,
    own: Vec<Value<'a>>,
    members: Vec<(&'a str, Vec<Value<'a>>)>,
    help: Vec<String>,
    /// What other policies add to a fact: the fact, the policy and fen.
    income: Vec<(&'a Fact, String, i64)>,
}

fn department<'a>(register: Register, row: &Cells<'a>) -> &'a [u8] {
    row.clone().text_at(column(register.table(), "src_dept")).unwrap_or_default()
}

fn input(of: Of, name: &str, value: &str) -> Input {
    let (name, value) = (name.to_owned(), value.to_owned());
    Input { of, name, value, source: String::new(), day: String::new() }
}

impl<'a> Gathered<'a> {
    pub(crate) fn of(
        entitlements: &'a Entitlements,
        known: &'a Known,
        asked: Asked<'a>,
        records: Records<'a>,
    ) -> Result<Self, Refusal> {
        let (rows, Asked { resident: key, month, known_on: today, .. }) = (records.rows, asked);
        let resident = row_of(rows, key).ok_or_else(|| {
            Refusal::not_found(schema::text::shared::resident_not_registered(key))
        })?;
        let (zone, life) = (&entitlements.zone, known.policy.life);
        let dated = rows.past.is_kept.then_some(Dated { rows, zone, life, month, today });
        let moment = Moment::of(today, month);
        let (own, members, help, income) = Default::default();
        let mut it = Self {
            entitlements,
            known,
            asked,
            records,
            moment,
            dated,
            resident,
            own,
            members,
            help,
            income,
        };
        it.own = it.values(None, &it.resident)?;
        if entitlements.policies.counts_income && known.asks_for_income {
            it.add_income();
        }
        for (key, row) in
            known.reads_members.then(|| it.household()).into_iter().flatten().flatten()
        {
            let values = it.values(Some(key), &row)?;
            it.members.push((key, values));
        }
        if !known.policy.not_with().is_empty() {
            it.help =
                help_until(records, key, dated.filter(|_| month < today.month()).map(|_| month));
            it.help.retain(|help| known.policy.not_with().contains(help));
        }
        Ok(it)
    }

    /// `None` where it is not known who belongs to it.
    fn household(&self) -> Option<Vec<(&'a str, Cells<'a>)>> {
        if let Some(dated) = &self.dated {
            let members = dated.members(dated.household(self.asked.resident, &self.resident)?);
            return members.is_complete.then_some(members.present);
        }
        let mut members = members(self.records, &self.resident)?;
        members.retain(|(_, row)| !self.records.rows.population(self.moment.day).has_gone(row));
        Some(members)
    }

    fn facts(&self, of_member: bool) -> impl Iterator<Item = (&'a Fact, &'a Source)> + use<'a> {
        let (known, facts) = (self.known, self.known.policy.facts());
        if of_member {
            facts.members.iter().zip(&known.members)
        } else {
            facts.own.iter().zip(&known.own)
        }
    }

    /// The facts of the person or of a member. A declared one counts where no department has a value.
    fn values(&self, member: Option<&str>, row: &Cells<'a>) -> Result<Vec<Value<'a>>, Refusal> {
        let (rows, key) = (self.records.rows, member.unwrap_or(self.asked.resident));
        let (dated, Asked { told, month, own, .. }) = (self.dated.as_ref(), self.asked);
        let reads = |register| self.facts(member.is_some()).any(|it| it.1.register == register);
        let mut person =
            Person::find(rows, (key, row.clone()), &self.moment, (reads, &Assessments::Kept(rows)));
        if let Some(dated) = dated.filter(|_| reads(Register::Household)) {
            person.move_to(dated.household(key, row));
        }
        let value = |(fact, source): (&Fact, &Source)| {
            if let Some(given) = own.value(fact) {
                return Ok(Value::bare(given));
            }
            let value = person.value(source, self.entitlements.district(), dated);
            let text = match dated {
                Some(_) => declared::value(told, &fact.name, member, month),
                None => told
                    .iter()
                    .find(|it| member.is_none() && it.0 == fact.name)
                    .map(|it| it.1.as_str()),
            };
            let Some(text) = text else { return Ok(value) };
            let is_registered = matches!(value.given, Given::Value(_))
                && value
                    .row
                    .as_ref()
                    .is_some_and(|row| !department(source.register, row).is_empty());
            match self.known.policy.facts().read(fact, text) {
                Ok(given @ Given::Value(_)) if !is_registered => Ok(Value::bare(given)),
                Ok(_) => Ok(value),
                Err(cause) => Err(Refusal::invalid(format!("{}: {cause}", fact.name))),
            }
        };
        self.facts(member.is_some()).map(value).collect()
    }

    fn add_income(&mut self) {
        let (policies, key) = (&*self.entitlements.policies, self.asked.resident);
        let household =
            self.dated.and_then(|it| Some(it.members(it.household(key, &self.resident)?)));
        let income = match household {
            Some(it) => Income::of(
                policies,
                self.records,
                (it.present.iter().map(|it| it.0), it.heads),
                self.asked.month,
            ),
            None if self.dated.is_some() => {
                Income::of(policies, self.records, ([key].into_iter(), 1), self.asked.month)
            }
            None => Income::find(policies, self.records, (key, &self.resident), &self.moment),
        };
        for ((fact, source), value) in self.facts(false).zip(&mut self.own) {
            let Given::Value(sum) = &mut value.given else { continue };
            for (policy, fen) in income.parts((&self.known.policy.id, key), (fact, source)) {
                *sum += fen;
                self.income.push((fact, policy.to_owned(), fen));
            }
        }
    }

    fn day_of(&self, register: Register, row: &Cells<'_>) -> Option<Date> {
        let CellRef::Time(at_us) = row.clone().nth(column(register.table(), "as_of"))? else {
            return None;
        };
        Date::of_time(at_us, &self.entitlements.zone)
    }

    /// When the person died or moved away. A register that has no day for it knew it on the day of its row.
    fn gone(&self) -> Option<Date> {
        let (key, today) = (self.asked.resident, self.moment.today);
        if let Some(dated) = &self.dated {
            return dated.gone_by_row(key, &self.resident).map(|gone| gone.day);
        }
        let population = Some(self.records.rows.population(self.moment.day))
            .filter(|it| it.has_gone(&self.resident))?;
        let died = population.died(key).and_then(Date::of_days);
        let died = died.or_else(|| population.death_reported_us(key).map(|_| today));
        Some(
            died.or_else(|| self.day_of(Register::Resident, &self.resident))
                .unwrap_or(today)
                .min(today),
        )
    }

    pub(crate) fn verdict(&self, version: &InForce<'_>) -> Verdict {
        let policy = &self.known.policy;
        if self.gone().is_some_and(|day| policy.life.last_month(day.month()) < self.asked.month) {
            return Verdict::None;
        }
        let own: Vec<Given> = self.own.iter().map(|it| it.given).collect();
        // A member without facts can still be counted.
        let members = self.members.iter().flat_map(|(_, values)| {
            values.iter().map(|it| it.given).chain(values.is_empty().then_some(ABSENT))
        });
        let members: Vec<Given> = members.collect();
        version.verdict(&People {
            own: &own,
            members: (!members.is_empty()).then_some(members.as_slice()),
            member_facts: self.known.members.len().max(1),
            other_help: bits(policy.not_with(), &self.help),
        })
    }

    /// Adds the department that gave the value of a column, and the day.
    fn signed(
        &self,
        input: Input,
        (register, row, column): (Register, &Cells<'_>, usize),
        since: Option<Date>,
    ) -> Input {
        let key = row.clone().next_text().filter(|_| register != Register::Site);
        let own = key.and_then(|key| source_of(self.records.rows, register.schema(), key, column));
        let (source, day) = match own {
            Some((source, at_us)) => {
                (source.to_owned(), at_us.and_then(|it| Date::of_time(it, &self.entitlements.zone)))
            }
            None => (
                String::from_utf8_lossy(department(register, row)).into_owned(),
                self.day_of(register, row),
            ),
        };
        Input { source, day: since.or(day).map_or_default(|it| it.to_string()), ..input }
    }

    pub(crate) fn inputs(&self) -> Vec<Input> {
        let facts = self.known.policy.facts();
        let write = |of: Of, values: &[Value<'_>], inputs: &mut Vec<Input>| {
            for ((fact, source), value) in self.facts(of != Of::Person).zip(values) {
                let input = input(of, &fact.name, &facts.written(fact, value.given));
                inputs.push(match (value.given, &value.row) {
                    (Given::Value(_), Some(row)) => {
                        self.signed(input, (source.register, row, source.column), value.since)
                    }
                    (Given::Value(_), None) if !fact.of_grant => {
                        Input { source: Input::TOLD.to_owned(), ..input }
                    }
                    _ => input,
                });
            }
        };
        let status = column(Register::Resident.table(), "status");
        let gone = self.gone().map(|day| input(Of::Gone, "", &day.to_string()));
        let mut inputs = Vec::from_iter(
            gone.map(|it| self.signed(it, (Register::Resident, &self.resident, status), None)),
        );
        write(Of::Person, &self.own, &mut inputs);
        for (at, (key, values)) in (1..).zip(&self.members) {
            if self.dated.is_some() || values.is_empty() {
                inputs.push(input(Of::Member(at), "", self.dated.map_or("", |_| *key)));
            }
            write(Of::Member(at), values, &mut inputs);
        }
        inputs.extend(self.help.iter().map(|help| input(Of::Help, help, "yes")));
        inputs.extend(self.income.iter().map(|(fact, id, fen)| {
            let name = self.entitlements.policy(id).map_or(id, |it| &it.name.zh);
            input(Of::Income, name, &facts.written(fact, Given::Value(*fen)))
        }));
        inputs
    }
}
