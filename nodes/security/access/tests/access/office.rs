//! The office: its accounts, its clock and whatever was written down.

use access::{
    Access, AccessStep, Area, Asked, By, Caller, Digest, Grant, Kind, NewSignIn, Phc, Right,
    Rights, Settings, Stepped, Wanted, WantedToken, digest,
};
use core::net::IpAddr;
use schema::{At, Changes, Refusal};

pub(crate) const MINUTE_US: i64 = 60_000_000;
pub(crate) const HOUR_US: i64 = 60 * MINUTE_US;
pub(crate) const DAY_US: i64 = 24 * HOUR_US;

pub(crate) struct Office {
    pub(crate) access: Access,
    pub(crate) changes: Changes,
    pub(crate) at: At,
    shown: u64,
}

/// Somebody with the token that they bear.
#[derive(Clone, Debug)]
pub(crate) struct Bearer {
    pub(crate) by: By,
    pub(crate) token: Digest,
}

pub(crate) fn phc() -> Phc {
    Phc::new("$argon2id$v=19$m=19456,t=2,p=1$c2FsdHNhbHQ$aGFzaGhhc2hoYXNo").unwrap()
}

pub(crate) fn address(text: &str) -> IpAddr {
    text.parse().unwrap()
}

pub(crate) fn rights(rights: &[Right]) -> Rights {
    rights.iter().copied().collect()
}

pub(crate) fn role(name: &str, area: &str) -> Grant {
    Grant {
        role: name.to_owned(),
        area: Area::parse(area).unwrap(),
        purpose: String::new(),
        ends_us: None,
    }
}

pub(crate) fn wanted(name: &str, grants: &[Grant]) -> Wanted {
    Wanted {
        name: name.to_owned(),
        kind: Kind::Person,
        title: String::new(),
        grants: grants.to_vec(),
        subject: String::new(),
    }
}

pub(crate) fn program(name: &str, grants: &[Grant]) -> Wanted {
    Wanted { kind: Kind::Program, ..wanted(name, grants) }
}

impl Office {
    pub(crate) fn empty() -> Self {
        let mut office = Self::before_upgrade();
        office.access.upgrade();
        office.access.add_editable_roles();
        office
    }

    /// With the roles and rules from before level 10.
    pub(crate) fn before_upgrade() -> Self {
        let at = At { index: 1, term: 1, time_us: 1_800_000_000_000_000 };
        Self { access: Access::default(), changes: Changes::default(), at, shown: 0 }
    }

    /// With chen as its owner, who has signed in.
    pub(crate) fn new() -> (Self, Bearer) {
        Self::empty().with_owner()
    }

    pub(crate) fn with_owner(mut self) -> (Self, Bearer) {
        let by = By::folder("root@node-1");
        self.step(AccessStep::Found(by, "chen".to_owned(), "陈主任".to_owned(), phc())).unwrap();
        let chen = self.sign_in("chen").unwrap();
        (self, chen)
    }

    pub(crate) fn pass(&mut self, us: i64) {
        self.at.time_us += us;
    }

    #[expect(clippy::needless_pass_by_value, reason = "a step is made where it is taken")]
    pub(crate) fn step(&mut self, step: AccessStep) -> Result<Stepped, Refusal> {
        self.at.index += 1;
        self.access.step(self.at, &step, &mut self.changes)
    }

    /// Why a step is refused; it has changed nothing.
    #[expect(clippy::needless_pass_by_value, reason = "a step is made where it is taken")]
    pub(crate) fn refusal(&mut self, step: AccessStep) -> String {
        let (before, mut changes) = (self.access.clone(), Changes::default());
        let refused = self.access.step(self.at, &step, &mut changes).unwrap_err().to_string();
        assert!(self.access == before && changes.take().is_empty(), "{refused}");
        assert!(!refused.contains('\n'), "{refused}");
        refused
    }

    pub(crate) fn fresh_token(&mut self) -> Digest {
        self.shown += 1;
        digest(&format!("token {}", self.shown))
    }

    pub(crate) fn sign_in(&mut self, name: &str) -> Result<Bearer, Refusal> {
        self.sign_in_with(name, "10.0.0.7", NewSignIn::default())
    }

    pub(crate) fn sign_in_with(
        &mut self,
        name: &str,
        from: &str,
        wanted: NewSignIn,
    ) -> Result<Bearer, Refusal> {
        let (token, from) = (self.fresh_token(), Some(address(from)));
        let wanted = Box::new(NewSignIn { token, ..wanted });
        self.step(AccessStep::SignIn(By::word(name, from), wanted))?;
        let asked = Asked { token, from, now_us: self.at.time_us, ..Asked::default() };
        Ok(Bearer { by: self.access.caller(&asked)?.by(), token })
    }

    /// A person with a password of their own, who has signed in.
    pub(crate) fn person(&mut self, admin: &Bearer, name: &str, grants: &[Grant]) -> Bearer {
        let step = AccessStep::SetAccount(admin.by.clone(), Box::new(wanted(name, grants)));
        self.step(step).unwrap();
        self.step(AccessStep::SetPassword(admin.by.clone(), name.to_owned(), phc())).unwrap();
        let first = self.sign_in(name).unwrap();
        self.step(AccessStep::SetPassword(first.by, name.to_owned(), phc())).unwrap();
        self.sign_in(name).unwrap()
    }

    /// A token that a program has for a day.
    pub(crate) fn token(&mut self, account: &str, id: &str, scope: &[Right]) -> WantedToken {
        WantedToken {
            account: account.to_owned(),
            id: id.to_owned(),
            token: self.fresh_token(),
            label: id.to_owned(),
            scope: rights(scope),
            purpose: String::new(),
            networks: Vec::new(),
            ends_us: self.at.time_us + DAY_US,
        }
    }

    pub(crate) fn caller(&self, bearer: &Bearer) -> Result<Caller, Refusal> {
        self.ask(bearer.token, "", "")
    }

    pub(crate) fn ask(&self, token: Digest, purpose: &str, call: &str) -> Result<Caller, Refusal> {
        let from = Some(address("10.0.0.7"));
        self.access.caller(&Asked { token, from, purpose, call, now_us: self.at.time_us })
    }

    pub(crate) fn set(&mut self, by: &Bearer, settings: Settings) -> Result<Stepped, Refusal> {
        self.step(AccessStep::SetSettings(by.by.clone(), Box::new(settings)))
    }
}

impl Office {
    /// Another who administers, where it takes two to make one.
    pub(crate) fn person_beside(&mut self, first: &Bearer, second: &Bearer, name: &str) {
        let new = wanted(name, &[role("security", "all")]);
        let made = self.step(AccessStep::SetAccount(first.by.clone(), Box::new(new))).unwrap();
        let Stepped::Waits(number) = made else { panic!("{made:?}") };
        self.step(AccessStep::Agree(second.by.clone(), number)).unwrap();
        let set = AccessStep::SetPassword(first.by.clone(), name.to_owned(), phc());
        if let Stepped::Waits(number) = self.step(set).unwrap() {
            self.step(AccessStep::Agree(second.by.clone(), number)).unwrap();
        }
    }
}
