//! A policy as a page for people who know the document and not the language.

use crate::cases::Case;
use crate::facts::Fact;
use crate::life::{Ends, FactsAt, Life, Pays, Starts};
use crate::people::Given;
use crate::policy::Policy;
use crate::version::Version;

/// A text of the file that means nothing but itself, in Markdown and in the HTML that is made of it.
fn safe(text: &str) -> String {
    let mut before = ' ';
    let mut letters = text.chars().peekable();
    let mut safe = Vec::new();
    while let Some(letter) = letters.next() {
        let next = letters.peek().copied().unwrap_or(' ');
        let is_plain = match letter {
            '_' => before.is_alphanumeric() && next.is_alphanumeric(),
            // An address would become a link.
            ':' => next != '/',
            _ => !r#"&<>"'|*`[]\~#$"#.contains(letter),
        };
        safe.push(match letter {
            letter if letter.is_control() => " ".to_owned(),
            letter if is_plain => letter.to_string(),
            letter => format!("&#{};", u32::from(letter)),
        });
        before = letter;
    }
    safe.concat()
}

/// The lines of a page.
struct Page(Vec<String>);

impl Page {
    fn title(&mut self, level: &str, title: &str) {
        self.0.extend([String::new(), format!("{level} {}", safe(title)), String::new()]);
    }

    fn table<const N: usize>(
        &mut self,
        head: [&str; N],
        rows: impl IntoIterator<Item = [String; N]>,
    ) {
        self.0.push(format!("| {} |", head.join(" | ")));
        self.0.push(format!("|{}", "---|".repeat(N)));
        for row in rows {
            self.0.push(format!("| {} |", row.map(|cell| safe(&cell)).join(" | ")));
        }
    }

    fn version(&mut self, version: &Version) {
        let until = version.until.map_or_default(|until| format!(" until {until}"));
        self.title("##", &format!("From {}{until}", version.from));
        let basis = &version.basis;
        let mut document = format!("By {}, known from {}", basis.document, version.known_from);
        if !basis.sha256.is_empty() {
            document = format!("{document}, SHA-256 {}", basis.sha256);
        }
        self.0.extend([safe(&document), String::new()]);
        let needs = version
            .needs
            .iter()
            .map(|need| [need.clause.clone(), format!("needed: {}", need.say), need.text.clone()]);
        let amounts = version.amounts.iter().map(|amount| {
            let say = if amount.say.is_empty() { "amount" } else { &amount.say };
            [amount.clause.clone(), format!("given: {say}"), amount.text.clone()]
        });
        let wins = version.wins.map(|wins| {
            let said = format!("of several amounts: {}", wins.text());
            [String::new(), said, String::new()]
        });
        let lets =
            version.lets.iter().map(|(name, text)| [String::new(), name.clone(), text.clone()]);
        let rows = needs.chain(amounts).chain(wins).chain(lets);
        self.table(["clause", "in words", "as it is computed"], rows);
    }
}

/// A need, an amount or a named value of one version.
#[derive(Clone, Debug)]
pub struct Clause<'a> {
    /// The version's first month.
    pub from: String,
    pub document: &'a str,
    /// `need`, `amount` or `let`.
    pub kind: &'static str,
    pub clause: &'a str,
    pub say: &'a str,
    pub formula: &'a str,
}

impl Policy {
    /// What [`Self::page`] says of each version, as data.
    pub fn clauses(&self) -> Vec<Clause<'_>> {
        let mut all = Vec::new();
        for version in &self.versions {
            let needs = version.needs.iter().map(|it| ("need", &*it.clause, &it.say, &it.text));
            let amounts =
                version.amounts.iter().map(|it| ("amount", &*it.clause, &it.say, &it.text));
            let lets = version.lets.iter().map(|(name, text)| ("let", "", name, text));
            all.extend(needs.chain(amounts).chain(lets).map(|(kind, clause, say, formula)| {
                let from = version.from.to_string().chars().take(7).collect();
                Clause { from, document: &version.basis.document, kind, clause, say, formula }
            }));
        }
        all
    }

    /// The page that a lawyer reads beside the document, in Markdown: the document's clauses on the left,
    /// what the program makes of them on the right, then the facts that it reads and the cases that it
    /// keeps. The SHA-256 says which text it was made from.
    pub fn page(&self) -> String {
        let mut page = Page(vec![format!("# {}", safe(&self.name.zh)), String::new()]);
        page.table(["", ""], self.keys().map(|(key, value)| [key.to_owned(), value]));
        for version in &self.versions {
            page.version(version);
        }
        page.title("##", "Facts that it reads");
        let own = self.facts.own.iter().map(|fact| (fact, "the person or the household"));
        let facts = own.chain(self.facts.members.iter().map(|fact| (fact, "each member")));
        let row =
            |(fact, of): (&Fact, &str)| [fact.name.clone(), of.to_owned(), fact.ask.join(", ")];
        page.table(["fact", "of", "supplied by"], facts.map(row));
        page.title("##", "Cases");
        let cases = self.cases.iter().zip(self.check_cases()).map(|(case, result)| {
            let got =
                if result.passes() { "yes".to_owned() } else { format!("no: {}", result.got) };
            [result.month.to_string(), self.given(case), result.want, got]
        });
        page.table(["month", "given", "expected", "computed so"], cases);
        page.0.push(String::new());
        page.0.join("\n")
    }

    /// What stands for all versions.
    fn keys(&self) -> impl Iterator<Item = (&'static str, String)> {
        let income = match self.counts_as_income {
            Some(true) => "yes",
            Some(false) => "no",
            None => "the file does not say",
        };
        let keys = [
            ("English", self.name.en.clone()),
            ("id", self.id.clone()),
            ("SHA-256 of the file", self.sha256.clone()),
            ("paid", self.life.text()),
            ("procedure", self.procedure.text(self.facts.currency())),
            ("never together with", self.not_with.join(", ")),
            ("only the higher one of it and", self.higher_of.clone().unwrap_or_default()),
            ("counts as income elsewhere", income.to_owned()),
        ];
        keys.into_iter().filter(|(_, value)| !value.is_empty())
    }

    /// All that a case tells.
    fn given(&self, case: &Case) -> String {
        let people = case.told.people();
        let mut said = self.values(&self.facts.own, people.own);
        for member in people.members().into_iter().flatten() {
            said.push(format!("member ({})", self.values(&self.facts.members, member).join(", ")));
        }
        let helps = self.not_with.iter().enumerate();
        let helps = helps.filter(|(at, _)| people.other_help >> at & 1 == 1);
        said.extend(helps.map(|(_, other)| format!("with {other}")));
        said.join(", ")
    }

    fn values(&self, facts: &[Fact], given: &[Given]) -> Vec<String> {
        let known = facts.iter().zip(given).filter_map(|(fact, given)| match given {
            Given::Value(value) => {
                let value = self.facts.text(fact.kind, crate::Exact::whole((*value).into()));
                Some(format!("{} {value}", fact.name))
            }
            Given::Missing(_) => None,
        });
        known.collect()
    }
}

impl Life {
    fn text(self) -> String {
        let starts = match self.starts {
            Starts::MonthMet => "from the month in which the needs are met",
            Starts::MonthApplied => "from the month of the application",
            Starts::MonthAfterApplied => "from the month after the application",
            Starts::MonthAfterDecision => "from the month after the decision",
        };
        let arrears = match self.arrears_months {
            0 => String::new(),
            months => format!(", up to {months} months before the claim"),
        };
        let ends = match self.ends {
            Ends::MonthOfEvent => "the month of a death or a move is not paid",
            Ends::MonthAfterEvent => "the month of a death or a move is still paid",
        };
        let pays = match self.pays {
            Pays::Month => "monthly",
            Pays::Quarter => "each quarter",
            Pays::Year => "once a year",
            Pays::QuarterInAdvance => "each quarter in advance",
            Pays::Once => "once",
        };
        let facts = match self.facts_at {
            FactsAt::MonthEnd => "",
            FactsAt::MonthStart => "; by the facts of the month's first day",
            FactsAt::PreviousMonthEnd => "; a change of facts counts from the following month",
        };
        format!("{pays}, {starts}{arrears}; {ends}{facts}")
    }
}
