//! Who has stated each field of an identity. The fields follow from these statements, so an undo takes back one
//! import's and keeps what others have confirmed. They are encrypted with the entry.

use super::Identity;
use serde::{Deserialize, Serialize};

/// Of one field. The oldest repeat is dropped, or else the oldest.
const STATEMENTS_MAX: usize = 16;
/// Of one statement. Beyond it the statement can no longer be taken back.
const IMPORTS_MAX: usize = 24;
/// In place of an import: what no undo takes back.
const PERMANENT: u64 = 0;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum IdentityField {
    Name,
    Document,
    Birth,
    Phones,
    Account,
    Bank,
    Holder,
}

use IdentityField::{Account, Bank, Birth, Document, Holder, Name, Phones};

/// The bank and the holder depend on the account, so they follow it.
const FIELDS: [IdentityField; 7] = [Name, Document, Birth, Phones, Account, Bank, Holder];

/// One list of one import.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ListSource {
    /// A number that no other import has.
    pub import: u64,
    /// A hash of the name of the list's plan.
    pub plan: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Author {
    /// Unless it `replaces`, it only fills a gap.
    List {
        plan: u32,
        replaces: bool,
        imports: Vec<u64>,
    },
    Staff {
        replaced: String,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Statement {
    field: IdentityField,
    value: String,
    /// The account that a bank or a holder belongs to.
    account: String,
    author: Author,
}

/// The statements about one person, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Provenance(Vec<Statement>);

impl Provenance {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The newest value, but a list's unchanged line does not replace a correction. `None` if nobody states one.
    fn value(&self, field: IdentityField, account: &str) -> Option<&str> {
        let is_meant =
            |it: &&Statement| it.field == field && (it.account.is_empty() || it.account == account);
        let (mut value, mut corrected, mut corrections) = (None, Vec::<&str>::new(), 0);
        // Each with the number of corrections before it.
        let mut listed = Vec::<(u32, &str, usize)>::new();
        for statement in self.0.iter().filter(is_meant) {
            let stated = statement.value.as_str();
            match &statement.author {
                Author::Staff { replaced } => {
                    corrected.push(replaced);
                    corrections += 1;
                    value = Some(stated);
                }
                Author::List { plan, replaces, .. } => {
                    let own = listed.iter().rev().find(|it| it.0 == *plan);
                    let is_unchanged = own.is_some_and(|it| it.1 == stated)
                        || (corrected.contains(&stated) && own.is_none_or(|it| it.2 < corrections));
                    let counts = *replaces || value.is_none_or(str::is_empty);
                    if counts && (corrected.is_empty() || (!is_unchanged && value != Some(stated)))
                    {
                        value = Some(stated);
                        corrected.clear();
                    }
                    listed.push((*plan, stated, corrections));
                }
            }
        }
        value
    }

    fn push(&mut self, statement: Statement) {
        let own = || self.0.iter().enumerate().filter(|it| it.1.field == statement.field);
        let said = |it: &Statement| match &it.author {
            Author::List { plan, .. } => Some((*plan, it.value.clone())),
            Author::Staff { .. } => None,
        };
        let is_repeat = |(at, it): &(usize, &Statement)| {
            said(it).is_some()
                && own().any(|earlier| earlier.0 < *at && said(earlier.1) == said(it))
        };
        if own().count() >= STATEMENTS_MAX {
            let dropped = own().find(is_repeat).or_else(|| own().next()).map_or(0, |it| it.0);
            self.0.remove(dropped);
        }
        self.0.push(statement);
    }

    /// Lists that go on stating one value share its statement.
    fn add_listed(&mut self, mut new: Statement, source: ListSource, replaces: bool) {
        let earlier = self.0.iter_mut().rev().filter(|it| it.field == new.field);
        for statement in earlier.take_while(|it| it.value == new.value && it.account == new.account)
        {
            let Author::List { plan, replaces: replaced, imports } = &mut statement.author else {
                break;
            };
            if (*plan, *replaced) == (source.plan, replaces) {
                imports.retain(|it| *it != source.import);
                imports.push(source.import);
                if imports.len() > IMPORTS_MAX {
                    imports.remove(0);
                    imports[0] = PERMANENT;
                }
                return;
            }
        }
        new.author = Author::List { plan: source.plan, replaces, imports: vec![source.import] };
        self.push(new);
    }
}

impl Identity {
    fn field(&self, field: IdentityField) -> String {
        match field {
            Name => self.name.clone(),
            Document => self.document.clone(),
            Birth => self.birth.clone(),
            Phones => self.phones.join(" "),
            Account => self.bank_account.clone(),
            Bank => self.bank.clone(),
            Holder => self.account_holder.clone(),
        }
    }

    fn statement(&self, field: IdentityField, value: String, replaced: String) -> Statement {
        let account =
            if matches!(field, Bank | Holder) { self.bank_account.clone() } else { String::new() };
        Statement { field, value, account, author: Author::Staff { replaced } }
    }

    /// Sets the fields to what the statements give. Name, number and birth stay if nobody states them, since a
    /// person who remains in the registers must be recognised.
    fn follow_statements(&mut self) {
        for field in FIELDS {
            let value = self.provenance.value(field, &self.bank_account).map(str::to_owned);
            match (field, value) {
                (Name | Document | Birth, None) => {}
                (Name, Some(value)) => self.name = value,
                (Document, Some(value)) => self.document = value,
                (Birth, Some(value)) => self.birth = value,
                (Phones, value) => {
                    let all = value.unwrap_or_default();
                    self.phones = all.split_whitespace().map(str::to_owned).collect();
                }
                (Account, value) => self.bank_account = value.unwrap_or_default(),
                (Bank, value) => self.bank = value.unwrap_or_default(),
                (Holder, value) => self.account_holder = value.unwrap_or_default(),
            }
        }
        self.drop_own_holder();
    }

    /// Makes the statements account for values that were set without one.
    fn adopt_values(&mut self) {
        for field in FIELDS {
            let value = self.field(field);
            let stated = self.provenance.value(field, &self.bank_account).map(str::to_owned);
            match stated {
                None if !value.is_empty() => {
                    let statement = self.statement(field, value, String::new());
                    self.provenance.add_listed(statement, ListSource::default(), true);
                }
                Some(stated) if stated != value && (field != Holder || stated != self.name) => {
                    let statement = self.statement(field, value, stated);
                    self.provenance.push(statement);
                }
                _ => {}
            }
        }
    }

    /// Takes the fields that a list's line has. `replaces` says which of them do more than fill a gap.
    pub fn take_listed(
        &mut self,
        line: &Self,
        source: ListSource,
        replaces: impl Fn(IdentityField) -> bool,
    ) {
        self.adopt_values();
        // Lists go on naming an account long after it was closed.
        let is_closed = self.closed_accounts.contains(&line.bank_account);
        let owner = if line.bank_account.is_empty() { &*self } else { line };
        let stated = FIELDS.into_iter().filter_map(|field| {
            let mut value = line.field(field);
            if value.is_empty() || (is_closed && matches!(field, Account | Bank | Holder)) {
                return None;
            }
            if field == Holder && value == line.name {
                value.clear();
            }
            Some(owner.statement(field, value, String::new()))
        });
        for statement in stated.collect::<Vec<_>>() {
            let is_replacing = replaces(statement.field);
            self.provenance.add_listed(statement, source, is_replacing);
        }
        self.follow_statements();
    }

    /// Records that staff have corrected or confirmed these fields of `before`.
    pub fn note_corrected(&mut self, mut before: Self, fields: &[IdentityField]) {
        before.adopt_values();
        self.provenance = std::mem::take(&mut before.provenance);
        for &field in fields {
            let statement = self.statement(field, self.field(field), before.field(field));
            self.provenance.push(statement);
        }
    }

    /// Takes back what an import has stated.
    pub fn undo(&mut self, import: u64) {
        self.adopt_values();
        self.provenance.0.retain_mut(|statement| {
            let Author::List { imports, .. } = &mut statement.author else { return true };
            imports.retain(|it| *it != import);
            !imports.is_empty()
        });
        self.follow_statements();
    }

    /// Whether both have the same fields, whoever has stated them.
    pub fn has_values_of(&self, other: &Self) -> bool {
        FIELDS.into_iter().all(|it| self.field(it) == other.field(it))
            && (&self.email, &self.closed_accounts) == (&other.email, &other.closed_accounts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(account: &str) -> Identity {
        Identity {
            bank_account: account.into(),
            bank: format!("of {account}"),
            ..Identity::default()
        }
    }

    /// A number is an import with that account, `s` staff with account 9, and `-N` the undo of the Nth step.
    fn after(steps: &str) -> [String; 2] {
        let mut known = Identity::default();
        for (import, step) in (1..).zip(steps.split(' ')) {
            if let Some(undone) = step.strip_prefix('-') {
                known.undo(undone.parse().unwrap());
            } else if step == "s" {
                let before = known.clone();
                known.set_bank_account("9".into());
                known.note_corrected(before, &[Account]);
            } else {
                known.take_listed(&line(step), ListSource { import, plan: 1 }, |_| true);
            }
        }
        [known.bank_account, known.bank]
    }

    #[test]
    fn an_account_follows_the_lists_that_remain_and_no_unchanged_line_replaces_a_correction() {
        for (steps, account, bank) in [
            ("1 1 -1", "1", "of 1"),
            ("1 1 -1 -2", "", ""),
            ("1 2 2 -2", "2", "of 2"),
            ("1 2 3 -2 -3", "1", "of 1"),
            ("1 s 1 1", "9", ""),
            ("1 s 1 -1", "9", ""),
            ("1 s 2 1", "1", "of 1"),
            ("1 s 2 1 -3", "9", ""),
            ("1 s 9 1", "1", "of 1"),
            ("9 s -1", "9", ""),
        ] {
            assert_eq!(after(steps), [account, bank], "{steps}");
        }
    }
}
