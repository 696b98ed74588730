//! Random steps, held against a plain model that knows nothing of how the room finds things.

use crate::office::{DAY_US, HOUR_US, MINUTE_US, Office, phc, role, wanted};
use access::{AccessStep, Asked, By, Digest, Right, Rights, Use, Via};
use fuzz::Chance;

const NAMES: [&str; 5] = ["chen", "li", "wang", "zhao", "zhou"];
/// Each is for a purpose of its own.
const ROLES: [&str; 4] = ["owner", "security", "caseworker", "cashier"];
const SEEDS: u64 = 12;
const STEPS: usize = 150;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Password {
    None,
    Temporary,
    Own,
}

#[derive(Clone, Debug, Default)]
struct Person {
    is_there: bool,
    is_gone: bool,
    is_locked: bool,
    roles: Vec<&'static str>,
    password: Option<Password>,
}

#[derive(Clone, Debug)]
struct Shown {
    token: Digest,
    id: String,
    of: usize,
    made_us: i64,
    used_us: i64,
    /// Of a service token: its role, its scope and its end.
    limits: Option<(&'static str, Rights, i64)>,
    is_removed: bool,
}

struct Model {
    people: Vec<Person>,
    shown: Vec<Shown>,
    now_us: i64,
}

fn rights(office: &Office, role: &str) -> Rights {
    office.access.roles().get(role).unwrap().rights
}

impl Model {
    fn password(&self, of: usize) -> Password {
        self.people[of].password.unwrap_or(Password::None)
    }

    fn administers(role: &&str) -> bool {
        ["owner", "security"].contains(role)
    }

    fn is_alive(&self, shown: &Shown) -> bool {
        let person = &self.people[shown.of];
        let is_in_time = match shown.limits {
            Some((.., ends_us)) => self.now_us < ends_us,
            None => {
                self.now_us < shown.made_us + 24 * HOUR_US && self.now_us < shown.used_us + HOUR_US
            }
        };
        !shown.is_removed && person.is_there && !person.is_locked && is_in_time
    }

    fn may_administer(&self, shown: &Shown) -> bool {
        let has_role = self.people[shown.of].roles.iter().any(Self::administers);
        let is_person = shown.limits.is_none() && self.password(shown.of) == Password::Own;
        self.is_alive(shown) && is_person && has_role
    }

    fn is_somebody_left(&self) -> bool {
        self.people.iter().enumerate().any(|(of, person)| {
            let is_in = person.is_there && !person.is_locked;
            is_in
                && self.password(of) != Password::None
                && person.roles.iter().any(Self::administers)
        })
    }

    /// Whether an administrator may give these roles to somebody who then has `all`.
    fn may_grant(
        &self,
        office: &Office,
        [actor, to]: [usize; 2],
        roles: &[&str],
        all: &[&str],
    ) -> bool {
        let role = |name: &str| office.access.roles().get(name).unwrap();
        let holds = |person: &Person, name: &str| {
            person.roles.iter().map(|own| (role(own), role(name))).any(|(own, other)| {
                other.rights.without(own.rights).is_empty()
                    && other.class <= own.class
                    && (own.free_sql || !other.free_sql)
            })
        };
        roles.iter().all(|name| {
            let mut administrators =
                self.people.iter().filter(|it| it.roles.iter().any(Self::administers));
            let is_staffing = role(name).class < schema::Class::Sensitive
                || !administrators.any(|it| holds(it, name));
            holds(&self.people[actor], name)
                || (is_staffing && to != actor && !all.iter().any(Self::administers))
        })
    }

    fn end_sign_ins(&mut self, of: usize, with_tokens: bool) {
        for shown in self.shown.iter_mut().filter(|shown| shown.of == of) {
            shown.is_removed |= with_tokens || shown.limits.is_none();
        }
    }

    /// Does something to a person, unless nobody were left to undo it.
    fn try_on(&mut self, of: usize, change: impl FnOnce(&mut Person)) -> bool {
        let before = self.people[of].clone();
        change(&mut self.people[of]);
        if !self.is_somebody_left() {
            self.people[of] = before;
            return false;
        }
        true
    }

    fn expected(&self, office: &Office, shown: &Shown) -> Option<Rights> {
        let person = &self.people[shown.of];
        if !self.is_alive(shown) {
            return None;
        }
        if let Some((role, scope, _)) = shown.limits {
            return person.roles.contains(&role).then(|| rights(office, role).and(scope));
        }
        let first = person.roles.first().filter(|_| self.password(shown.of) == Password::Own);
        Some(first.map_or_else(Rights::default, |role| rights(office, role)))
    }
}

struct Run {
    office: Office,
    model: Model,
    dice: Chance,
}

impl Run {
    fn new(seed: u64) -> Self {
        let (office, chen) = Office::new();
        let now_us = office.at.time_us;
        let mut people = vec![Person::default(); NAMES.len()];
        people[0] = Person {
            is_there: true,
            roles: vec!["owner"],
            password: Some(Password::Own),
            ..Person::default()
        };
        let shown = Shown {
            token: chen.token,
            id: "s-1".to_owned(),
            of: 0,
            made_us: now_us,
            used_us: now_us,
            limits: None,
            is_removed: false,
        };
        Self { office, model: Model { people, shown: vec![shown], now_us }, dice: Chance(seed) }
    }

    /// Mostly somebody who can do something.
    fn actor(&mut self) -> Shown {
        let able: Vec<&Shown> =
            self.model.shown.iter().filter(|shown| self.model.may_administer(shown)).collect();
        if !able.is_empty() && self.dice.below(4) > 0 {
            return able[self.dice.below(able.len())].clone();
        }
        self.model.shown[self.dice.below(self.model.shown.len())].clone()
    }

    /// The roles of somebody who becomes an administrator all count as new.
    fn may_set_roles(&self, [actor, to]: [usize; 2], roles: &[&'static str]) -> bool {
        let before = &self.model.people[to].roles;
        let is_promoted =
            roles.iter().any(Model::administers) && !before.iter().any(Model::administers);
        let added: Vec<&str> =
            roles.iter().copied().filter(|it| is_promoted || !before.contains(it)).collect();
        self.model.may_grant(&self.office, [actor, to], &added, roles)
    }

    /// Whoever sets a password can sign in with it.
    fn may_set_password(&self, [actor, of]: [usize; 2]) -> bool {
        let roles = &self.model.people[of].roles;
        self.model.may_grant(&self.office, [actor, of], roles, roles)
    }

    /// One step, and whether the model takes it.
    fn step(&mut self) -> (AccessStep, bool) {
        let (actor, of) = (self.actor(), self.dice.below(NAMES.len()));
        let via = Via::Pass(actor.id.clone());
        let by = By { name: NAMES[actor.of].to_owned(), from: None, via };
        let name = NAMES[of].to_owned();
        let administers = self.model.may_administer(&actor);
        let is_there = self.model.people[of].is_there;
        match self.dice.below(12) {
            0 | 1 => {
                let first = self.dice.below(ROLES.len());
                let count = self.dice.below(3);
                let roles: Vec<&str> =
                    (0..count).map(|at| ROLES[(first + at) % ROLES.len()]).collect();
                let grants: Vec<_> = roles.iter().map(|name| role(name, "all")).collect();
                let is_taken = administers
                    && self.may_set_roles([actor.of, of], &roles)
                    && !self.model.people[of].is_gone
                    && self.model.try_on(of, |person| {
                        (person.is_there, person.roles) = (true, roles);
                    });
                (AccessStep::SetAccount(by, Box::new(wanted(&name, &grants))), is_taken)
            }
            2 | 3 => {
                let is_own = actor.of == of;
                let may = if is_own {
                    self.model.is_alive(&actor) && actor.limits.is_none()
                } else {
                    administers && is_there && self.may_set_password([actor.of, of])
                };
                if may {
                    let password = if is_own { Password::Own } else { Password::Temporary };
                    self.model.people[of].password = Some(password);
                    self.model.end_sign_ins(of, false);
                }
                (AccessStep::SetPassword(by, name, phc()), may)
            }
            4 => {
                let is_taken = administers
                    && is_there
                    && self.model.try_on(of, |person| person.is_locked = true);
                if is_taken {
                    self.model.end_sign_ins(of, false);
                }
                (AccessStep::Lock(by, name), is_taken)
            }
            5 => {
                let may = administers && is_there;
                self.model.people[of].is_locked &= !may;
                (AccessStep::Unlock(by, name), may)
            }
            6 if self.dice.below(4) == 0 => {
                let gone = Person { is_gone: true, ..Person::default() };
                let is_taken =
                    administers && is_there && self.model.try_on(of, |person| *person = gone);
                if is_taken {
                    self.model.end_sign_ins(of, true);
                }
                (AccessStep::Remove(by, name), is_taken)
            }
            7 => self.end(by, &actor),
            8 => self.issue_token(by, &actor),
            9 => {
                let at = self.dice.below(self.model.shown.len());
                let (now_us, shown) = (self.model.now_us, &mut self.model.shown[at]);
                shown.used_us = now_us;
                (AccessStep::NoteUse(vec![Use { id: shown.id.clone(), at_us: now_us }]), true)
            }
            _ => self.sign_in(of),
        }
    }

    fn sign_in(&mut self, of: usize) -> (AccessStep, bool) {
        let token = self.office.fresh_token();
        let person = &self.model.people[of];
        let has_password = self.model.password(of) != Password::None;
        let is_taken = person.is_there && !person.is_locked && has_password;
        if is_taken {
            let is_over = |shown: &Shown| {
                shown.of == of && shown.limits.is_none() && !self.model.is_alive(shown)
            };
            let over: Vec<bool> = self.model.shown.iter().map(is_over).collect();
            for (shown, is_over) in self.model.shown.iter_mut().zip(over) {
                shown.is_removed |= is_over;
            }
            let sign_ins = self.model.shown.iter().filter(|shown| shown.limits.is_none()).count();
            let now_us = self.model.now_us;
            self.model.shown.push(Shown {
                token,
                id: format!("s-{}", sign_ins + 1),
                of,
                made_us: now_us,
                used_us: now_us,
                limits: None,
                is_removed: false,
            });
        }
        let wanted = access::NewSignIn { token, ..access::NewSignIn::default() };
        (AccessStep::SignIn(By::word(NAMES[of], None), Box::new(wanted)), is_taken)
    }

    fn end(&mut self, by: By, actor: &Shown) -> (AccessStep, bool) {
        let at = self.dice.below(self.model.shown.len());
        let ended = self.model.shown[at].clone();
        let is_own = ended.of == actor.of && (ended.id == actor.id || actor.limits.is_none());
        let may = (is_own && self.model.is_alive(actor)) || self.model.may_administer(actor);
        let is_taken = may && !ended.is_removed;
        self.model.shown[at].is_removed |= is_taken;
        (AccessStep::End(by, ended.id), is_taken)
    }

    fn issue_token(&mut self, by: By, actor: &Shown) -> (AccessStep, bool) {
        let right = [Right::Look, Right::Pay][self.dice.below(2)];
        let id = format!("token{}", self.model.shown.len());
        let mut token = self.office.token(NAMES[actor.of], &id, &[right]);
        token.ends_us = self.model.now_us + DAY_US;
        let first = self.model.people[actor.of].roles.first().copied();
        let role = first.filter(|role| rights(&self.office, role).has(right));
        let is_person = actor.limits.is_none() && self.model.password(actor.of) == Password::Own;
        let role = role.filter(|_| is_person && self.model.is_alive(actor));
        if let Some(role) = role {
            self.model.shown.push(Shown {
                token: token.token,
                id,
                of: actor.of,
                made_us: self.model.now_us,
                used_us: 0,
                limits: Some((role, token.scope, token.ends_us)),
                is_removed: false,
            });
        }
        (AccessStep::IssueToken(by, Box::new(token)), role.is_some())
    }

    fn compare(&self, told: &str) {
        for shown in &self.model.shown {
            let asked = Asked { token: shown.token, now_us: self.model.now_us, ..Asked::default() };
            let found = self.office.access.caller(&asked);
            let expected = self.model.expected(&self.office, shown);
            assert_eq!(
                found.as_ref().ok().map(access::Caller::rights),
                expected,
                "{told}: {shown:?} {found:?}"
            );
        }
        assert!(self.model.is_somebody_left(), "{told}");
    }
}

#[test]
fn random_steps_end_as_in_a_plain_model() {
    let (mut taken, mut refused) = (0, 0);
    for seed in 0..SEEDS {
        let mut run = Run::new(seed);
        for at in 0..STEPS {
            let us = run.dice.below(25) as i64 * MINUTE_US;
            run.office.pass(us);
            run.model.now_us += us;
            // Somebody comes back, so that there is an office at all.
            if !run.model.shown.iter().any(|shown| run.model.may_administer(shown)) {
                let of = (0..NAMES.len()).find(|of| {
                    let person = &run.model.people[*of];
                    let is_in = person.is_there && !person.is_locked;
                    is_in
                        && run.model.password(*of) == Password::Own
                        && person.roles.iter().any(Model::administers)
                });
                if let Some(of) = of {
                    let (step, _) = run.sign_in(of);
                    run.office.step(step).unwrap();
                }
            }
            let (step, is_taken) = run.step();
            let told = format!("seed {seed}, step {at}, {step:?}");
            let before = run.office.access.clone();
            let outcome = run.office.step(step);
            assert_eq!(outcome.is_ok(), is_taken, "{told}: {outcome:?}");
            assert!(
                outcome.is_ok() || run.office.access == before,
                "{told}: a refusal changes nothing"
            );
            run.compare(&told);
            if is_taken { taken += 1 } else { refused += 1 }
        }
    }
    assert!(taken > 500 && refused > 100, "{taken} taken, {refused} refused");
}
