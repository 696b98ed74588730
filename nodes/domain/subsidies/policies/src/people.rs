//! What is known of a person and the household: plain slices, in the order of the policy's facts.

schema::words! {
    /// Why a value is not there.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Absence: word {
        /// Nobody has told it.
        Absent "unknown",
        /// It was told too long ago.
        Stale "stale",
        /// Departments tell different things.
        Disputed "disputed",
        /// It is known and may not be used here.
        Withheld "withheld",
    }
}

/// What is known of one fact. Money is in fen, a date is [`crate::Date::number`], a word is its place in
/// the list of the fact, yes is 1 and no is 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Given {
    Value(i64),
    Missing(Absence),
}

/// Whom a policy is asked about.
#[derive(Clone, Copy, Debug, Default)]
pub struct People<'a> {
    /// The facts of the person or the household, as [`crate::Facts::own`] lists them.
    pub own: &'a [Given],
    /// Member after member, each with the facts that [`crate::Facts::members`] lists; nothing where it is
    /// not known who belongs to the household.
    pub members: Option<&'a [Given]>,
    /// The facts of one member.
    pub member_facts: usize,
    /// Those of [`crate::Policy::not_with`] that the person is given, a bit each.
    pub other_help: u64,
}

impl<'a> People<'a> {
    pub(crate) fn members(&self) -> Option<std::slice::ChunksExact<'a, Given>> {
        Some(self.members?.chunks_exact(self.member_facts.max(1)))
    }
}

impl std::fmt::Display for Absence {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Absent => "nobody has told it",
            Self::Stale => "it was told too long ago",
            Self::Disputed => "departments tell different things",
            Self::Withheld => "it may not be used here",
        })
    }
}
