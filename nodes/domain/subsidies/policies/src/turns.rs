//! When somebody has to be asked about again: for whoever follows a whole district. Cheaper than
//! [`crate::Policy::next_date`], and never later.

use crate::Exact;
use crate::date::Month;
use crate::facts::{Fact, Facts};
use crate::language::time::{Trigger, triggers};
use crate::language::tree::Node;
use crate::people::{Given, People};
use crate::verdict::InForce;

impl<'a> InForce<'a> {
    /// So many years after which dates of the person time can change the answer, in the month of that day or in
    /// the next one; a date is a place in [`Facts::own`]. Nothing where it is not as simple: then
    /// [`Self::next_look`] knows.
    pub fn anniversaries(&self) -> Option<Vec<(usize, i32)>> {
        let anniversary = |trigger: Trigger| match trigger {
            Trigger::Years(born, years) => match &self.version.nodes[born] {
                Node::Own(fact) => Some((*fact, years)),
                _ => None,
            },
            _ => None,
        };
        self.turns().into_iter().map(anniversary).collect()
    }

    /// The next month in which time alone can change the answer, as long as this version governs.
    pub fn next_look(&self, people: &People<'a>) -> Option<Month> {
        self.scope(people).next(&self.turns(), self.days.month)
    }

    /// All that changes the answer as months go by.
    fn turns(&self) -> Vec<Trigger> {
        let version = self.version;
        let roots = version.needs.iter().map(|need| need.holds).chain([version.due]);
        roots.flat_map(|root| triggers(&version.nodes, root)).collect()
    }
}

impl Facts {
    /// A value as [`Facts::read`] reads it.
    pub fn written(&self, fact: &Fact, given: Given) -> String {
        match given {
            Given::Value(value) => self.text(fact.kind, Exact::whole(value.into())),
            Given::Missing(absence) => absence.word().to_owned(),
        }
    }
}
