//! Who calls, and what they may do and see.

use crate::area::Area;
use crate::by::{By, Via};
use crate::calls::{is_district_wide, rights_of as rights_of_call};
use crate::check::refuse;
use crate::diary::Seen;
use crate::feeds::FeedScope;
use crate::messages;
use crate::right::{Right, Rights};
use crate::role::Roles;
use crate::step::Use;
use core::net::IpAddr;
use schema::{Class, Refusal, Text};

/// What nobody in particular is called.
const ANYBODY: &str = "anonymous";
/// Stands for the roles of an exhibition in the audit log. No role can have a name with a space.
const EXHIBITION: &str = "exhibition mode";
/// Calls that change something or show the account's own texts, and take no right that an exhibition lacks.
const NOT_IN_EXHIBITION: [&str; 11] = [
    "/StepAccount",
    "/IssueToken",
    "/BreakGlass",
    "/IssueJoinLine",
    "/sign-in/totp",
    "/ListPages",
    "/SavePage",
    "/ListSchedules",
    "/ListEditions",
    "/SetSchedule",
    "/RemoveSchedule",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallerKind {
    /// An open cluster asks nobody who they are.
    Anybody,
    /// Another member of the cluster.
    Node,
    Person,
    Program,
}

/// One call is for one purpose: the roles that somebody has for it add up, and no others.
#[derive(Clone, Debug)]
pub struct Caller {
    pub name: String,
    pub kind: CallerKind,
    pub purpose: String,
    /// Those that hold for the purpose.
    pub roles: Vec<String>,
    pub area: Area,
    /// Says what lies in the area.
    pub regions: schema::regions::Hierarchy,
    /// The most delicate columns that they see.
    pub class: Class,
    pub free_sql: bool,
    pub from: Option<IpAddr>,
    pub(crate) rights: Rights,
    pub(crate) feeds: FeedScope,
    pub(crate) via: Via,
    pub(crate) lacks: Lacks,
    pub(crate) used: Option<Use>,
    pub(crate) is_exhibition: bool,
}

/// What is said where a right is missing.
#[derive(Clone, Debug, Default)]
pub(crate) struct Lacks {
    pub(crate) roles: Roles,
    /// The other purposes of the account, and what it may for each.
    pub(crate) elsewhere: Vec<(String, Rights)>,
    /// Why it may do nothing at all, or may not administer from here.
    pub(crate) barred: Option<String>,
    pub(crate) barred_admin: Option<String>,
    pub(crate) must_enrol: bool,
}

impl Caller {
    /// Whoever calls an open cluster: they may do everything, as in a cluster without accounts.
    pub fn open() -> Self {
        Self::trusted(ANYBODY.to_owned(), CallerKind::Anybody)
    }

    /// A caller without credentials, who may only make public calls and sees nothing.
    pub fn nobody() -> Self {
        Self {
            area: Area::Within(Vec::new()),
            class: Class::Open,
            free_sql: false,
            rights: Rights::default(),
            feeds: FeedScope::default(),
            ..Self::trusted(ANYBODY.to_owned(), CallerKind::Program)
        }
    }

    /// A member that has shown the certificate of one.
    pub fn node(id: u64) -> Self {
        Self::trusted(format!("node-{id}"), CallerKind::Node)
    }

    fn trusted(name: String, kind: CallerKind) -> Self {
        Self {
            name,
            kind,
            purpose: String::new(),
            roles: Vec::new(),
            area: Area::Whole,
            regions: schema::regions::Hierarchy::BY_DIGITS,
            class: Class::Sensitive,
            free_sql: true,
            from: None,
            rights: Rights::all(),
            feeds: FeedScope::unlimited(),
            via: Via::Word,
            lacks: Lacks::default(),
            used: None,
            is_exhibition: false,
        }
    }

    /// The same session in front of an audience: it reads like a planner's, in the same regions.
    #[must_use]
    pub fn for_exhibition(&self) -> Self {
        Self {
            roles: vec![EXHIBITION.to_owned()],
            class: self.class.min(Class::Internal),
            free_sql: false,
            rights: self.rights.and(Rights::from_iter([Right::Look, Right::SeeFigures])),
            feeds: FeedScope::default(),
            lacks: Lacks { elsewhere: Vec::new(), ..self.lacks.clone() },
            is_exhibition: true,
            ..self.clone()
        }
    }

    /// Whether it came from [`Self::for_exhibition`].
    pub fn is_exhibition(&self) -> bool {
        self.is_exhibition
    }

    pub fn rights(&self) -> Rights {
        self.rights
    }

    /// Whether the password was set by somebody else or has expired, so that it only allows choosing another.
    pub fn must_change_password(&self) -> bool {
        self.lacks.barred.is_some() && !self.lacks.must_enrol
    }

    /// Whether the session only allows enrolling an authenticator.
    pub fn must_enrol(&self) -> bool {
        self.lacks.must_enrol
    }

    /// Whether a feed is the caller's to send: they run all feeds, it or its department is named like their account,
    /// or an administrator gave it to them.
    pub fn may_send_feed(&self, feed: &str, department: &str) -> bool {
        self.feeds.has(feed, department)
    }

    /// Whether the caller is not tied to particular feeds.
    pub fn may_send_any_feed(&self) -> bool {
        self.feeds.is_unlimited
    }

    /// One line says which right is missing and who has it.
    pub fn may(&self, right: Right) -> Result<(), Refusal> {
        let barred = self.lacks.barred_admin.as_ref().filter(|_| right == Right::Administer);
        if let Some(why) = self.lacks.barred.as_ref().or(barred) {
            return refuse(why);
        }
        if self.rights.has(right) {
            return Ok(());
        }
        let name = &self.name;
        if let Some((purpose, _)) =
            self.lacks.elsewhere.iter().find(|(_, rights)| rights.has(right))
        {
            let (title, own) = (&right.title().en, &self.purpose);
            let why = format!("{name} may {title} for {purpose:?}, and this call is for {own:?}");
            return refuse(messages::other_purpose(why));
        }
        refuse(self.lacks.roles.lacks(name, right))
    }

    /// A call by its name in the table of [`crate::right_of`]; a gRPC call that does several things also with the
    /// word behind it.
    pub fn may_call(&self, call: &str) -> Result<(), Refusal> {
        if self.is_exhibition && NOT_IN_EXHIBITION.iter().any(|it| call.contains(it)) {
            return refuse(messages::exhibition_mode());
        }
        match rights_of_call(call) {
            None => Ok(()),
            Some(rights) if self.lacks.barred.is_none() && !self.rights.and(rights).is_empty() => {
                if self.area != Area::Whole && is_district_wide(call) {
                    let (name, area) = (&self.name, &self.area);
                    return refuse(messages::district_wide(format!("{name} sees {area}")));
                }
                Ok(())
            }
            Some(rights)
                if self.lacks.barred.is_none()
                    && rights.iter().filter(|it| *it != Right::Audit).count() > 1 =>
            {
                refuse(messages::call_not_allowed(&self.name, rights.to_string()))
            }
            Some(rights) => rights.iter().next().map_or(Ok(()), |right| self.may(right)),
        }
    }

    /// Whether this caller may do and see everything that another may.
    pub fn covers(&self, other: &Self) -> bool {
        other.rights.without(self.rights).is_empty()
            && self.area.contains(&other.area, &self.regions)
            && (self.area == Area::Whole || self.regions == other.regions)
            && self.feeds.contains(&other.feeds)
            && self.class >= other.class
            && (self.free_sql || !other.free_sql)
    }

    /// By the region's twelve-digit code; what has none is seen by whoever sees the whole district.
    pub fn sees_region(&self, code12: &str) -> bool {
        self.area.has(code12, &self.regions)
    }

    /// The site's tables that are limited to a role which this caller lacks. Owners read all tables.
    pub fn closed_tables(&self, site: &schema::site::Site) -> Vec<String> {
        let reads_all = matches!(self.kind, CallerKind::Anybody | CallerKind::Node)
            || self.roles.iter().any(|role| role == "owner");
        if reads_all && !self.is_exhibition { Vec::new() } else { site.closed_to(&self.roles) }
    }

    /// Who did something, for the fields `actor`, `author` and `reviewer` of a request. A person is who they are,
    /// whatever was said. A program may say for whom it acts, and both stand there.
    pub fn acts_as(&self, said: &str) -> String {
        let said = said.trim();
        match self.kind {
            CallerKind::Anybody | CallerKind::Node => said.to_owned(),
            CallerKind::Person => self.name.clone(),
            CallerKind::Program if said.is_empty() || said == self.name => self.name.clone(),
            CallerKind::Program => format!("{said} ({})", self.name),
        }
    }

    /// The id of the sign-in or token that was shown.
    pub fn pass(&self) -> Option<&str> {
        if let Via::Pass(id) = &self.via { Some(id) } else { None }
    }

    /// As whom steps are done.
    pub fn by(&self) -> By {
        By { name: self.name.clone(), from: self.from, via: self.via.clone() }
    }

    /// An entry for the diary; the rest of it is what was seen.
    pub fn saw(&self, action: &str, object: &str) -> Seen {
        Seen {
            who: self.name.clone(),
            role: self.roles.join(", "),
            purpose: self.purpose.clone(),
            came_from: self.from.map_or_else(String::new, |from| from.to_canonical().to_string()),
            action: action.to_owned(),
            object: object.to_owned(),
            ..Seen::default()
        }
    }

    /// Where it is news that this sign-in or token is in use: of a token once a day, of a sign-in as often as its
    /// idle time needs. Doors collect these for one [`crate::AccessStep::NoteUse`].
    pub fn use_to_note(&self) -> Option<&Use> {
        self.used.as_ref()
    }
}

impl Roles {
    pub(crate) fn lacks(&self, name: &str, right: Right) -> Text {
        let mut roles = self.with(right).join(", ");
        if self.is_upgraded {
            roles = format!("{roles} (the right {})", right.as_str());
        }
        messages::role_required(name, &right.title().en, roles)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_open_cluster_works_as_without_accounts() {
        let caller = Caller::open();
        assert_eq!((caller.name.as_str(), caller.kind), ("anonymous", CallerKind::Anybody));
        assert!(Right::ALL.iter().all(|right| caller.may(*right).is_ok()));
        assert!(crate::calls().all(|call| caller.may_call(call).is_ok()));
        assert_eq!(caller.may_call("/nobody/Knows"), Ok(()));
        assert!(caller.sees_region("") && caller.free_sql && caller.class == Class::Sensitive);
        assert_eq!(
            (caller.acts_as("wang"), caller.acts_as("")),
            ("wang".to_owned(), String::new())
        );
        assert!(caller.use_to_note().is_none());
    }

    #[test]
    fn an_exhibition_reads_figures_and_changes_nothing() {
        let caller = Caller::open().for_exhibition();
        assert_eq!(caller.rights().to_string(), "see_figures, look");
        assert!(caller.class == Class::Internal && !caller.free_sql && !caller.may_send_any_feed());
        assert_eq!(caller.may_call("/hearth.v1.Reports/Query"), Ok(()));
        for call in ["People/Find", "Access/BreakGlass", "Access/IssueToken", "Reports/SavePage"] {
            assert!(caller.may_call(&format!("/hearth.v1.{call}")).is_err(), "{call}");
        }
        assert!(NOT_IN_EXHIBITION.iter().all(|it| crate::calls().any(|call| call.contains(it))));
        assert!(Caller::nobody().for_exhibition().rights().is_empty());
    }
}
