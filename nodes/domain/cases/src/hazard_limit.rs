//! How long hazards are silent at a place, however many silences that takes and by whatever name the place
//! goes in each: silences with less than a pause between them are one to the limit.

use super::silences::{Scope, SilenceWanted};
use crate::triage::DANGERS;
use crate::{Alert, Category, Hazard, RULES, Writer, refusal_texts};
use schema::{EntityKind, Refusal, Severity};

/// A name by which something is silenced.
type Place = (Scope, String);

impl Writer<'_> {
    /// The kinds that are silenced for a short time only, whatever their severity. Stillness is not among them,
    /// because a silence that names it says that nobody is at home.
    pub(super) fn hazard_kinds(&self) -> impl Iterator<Item = &str> {
        let dangers = DANGERS
            .into_iter()
            .filter(|it| !self.old_rules.ignores_delivery && *it != "inactivity");
        self.maintenance.hazards.iter().map(String::as_str).chain(dangers.map(|it| it as &str))
    }

    /// Whether it is danger, or listed among the hazards of the rule set.
    pub(super) fn is_hazard(&self, hazard: Hazard<'_>, is_by_rule: bool) -> bool {
        let triage = self.triage().filter(|_| !self.old_rules.ignores_delivery);
        self.hazard_kinds().any(|kind| kind == hazard.kind)
            || triage.is_some_and(|it| {
                it.category_of(hazard.kind, hazard.severity, is_by_rule) == Category::Danger
            })
    }

    /// How long a case is silent that somebody silences for so many seconds, 0 for the usual time. A hazard,
    /// or whatever is critical, is silent no longer than a place may be for it, counted from the first time.
    pub fn case_silence_us(&self, alert: &Alert, wanted_s: u32) -> Result<i64, Refusal> {
        let (linkage, maintenance) = (&self.casework.linkage, self.maintenance);
        let is_hazard = alert.severity == Severity::Critical
            || self.is_hazard(Hazard::of(alert), alert.model == RULES);
        let longest_s = linkage.silence_max_s.max(1);
        let limit_s = if is_hazard { longest_s.min(maintenance.hazard_max_s) } else { longest_s };
        let is_counted = is_hazard && alert.silenced_us > 0;
        let silent_s = if is_counted { (self.clock_us - alert.silenced_us) / 1_000_000 } else { 0 };
        let left_s = (i64::from(limit_s) - silent_s).max(0);
        let asked_s = match wanted_s {
            0 => i64::from(linkage.silence_s.max(1)).min(left_s.max(1)),
            wanted_s => i64::from(wanted_s),
        };
        if asked_s <= left_s {
            return Ok(asked_s * 1_000_000);
        }
        let id = &alert.alert_id;
        Err(Refusal::invalid(if is_counted {
            refusal_texts::silence_partly_used(id, limit_s, silent_s, left_s, asked_s)
        } else {
            refusal_texts::silence_too_long(id, limit_s, asked_s)
        }))
    }

    /// When the row of silences began in which a silence that begins now would stand.
    pub(super) fn hazards_since_us(&self, wanted: &SilenceWanted) -> i64 {
        let now_us = self.clock_us;
        let maintenance = self.maintenance;
        let pause_us = i64::from(maintenance.hazard_pause_s) * 1_000_000;
        let covers = |kinds: &[String], hazard: &str| {
            kinds.is_empty() || kinds.iter().any(|it| it == hazard)
        };
        let place = (wanted.scope, wanted.key.clone());
        let around = self.around(&place);
        let row = self.casework.silences.since(now_us - pause_us).filter(|known| {
            let other = (known.wanted.scope, known.wanted.key.clone());
            let mut hazards = self.hazard_kinds();
            hazards.any(|it| covers(&wanted.kinds, it) && covers(&known.wanted.kinds, it))
                && (around.contains(&other) || self.around(&other).contains(&place))
        });
        row.map(|known| known.hazards_since_us).min().unwrap_or(now_us)
    }

    /// Refuses a silence of hazards alone that is longer than they may be silent any more.
    pub(super) fn check_hazards(&self, wanted: &SilenceWanted) -> Result<(), Refusal> {
        let maintenance = self.maintenance;
        let is_hazard = |kind: &String| self.hazard_kinds().any(|it| it == kind);
        if wanted.kinds.is_empty() || !wanted.kinds.iter().all(is_hazard) {
            return Ok(());
        }
        let silent_s = (self.clock_us - self.hazards_since_us(wanted)) / 1_000_000;
        let left_s = (i64::from(maintenance.hazard_max_s) - silent_s).max(0);
        if i64::from(wanted.for_s) <= left_s {
            return Ok(());
        }
        let kinds = wanted.kinds.join(", ");
        let (limit_s, asked_s) = (maintenance.hazard_max_s, wanted.for_s);
        Err(Refusal::invalid(if silent_s == 0 {
            refusal_texts::hazard_silence_too_long(kinds, limit_s, asked_s)
        } else {
            let pause_s = maintenance.hazard_pause_s;
            refusal_texts::hazard_silence_partly_used(
                kinds, limit_s, silent_s, left_s, asked_s, pause_s,
            )
        }))
    }

    /// The place, and everything that silences some of the same devices with it.
    fn around(&self, (scope, key): &Place) -> Vec<Place> {
        let mut all = vec![(*scope, key.clone())];
        match scope {
            Scope::Building => {}
            Scope::Dwelling => {
                self.add_home(key, &mut all);
                for device in self.homes().devices_of_dwelling(key) {
                    self.add_gateway(device, &mut all);
                }
            }
            Scope::Device | Scope::Gateway => {
                all.extend([(Scope::Device, key.clone()), (Scope::Gateway, key.clone())]);
                self.add_gateway(key, &mut all);
                self.add_home_of(key, &mut all);
                if *scope == Scope::Gateway {
                    for slot in self.watchers.heard_by(key) {
                        let device = self.features.key(EntityKind::Device, slot as usize);
                        self.add_home_of(device, &mut all);
                    }
                }
            }
        }
        all
    }

    fn add_home_of(&self, device: &str, all: &mut Vec<Place>) {
        if let Some(home) = self.homes().dwelling_of_device(device) {
            self.add_home(home, all);
        }
    }

    fn add_home(&self, home: &str, all: &mut Vec<Place>) {
        all.push((Scope::Dwelling, home.to_owned()));
        let registers = self.directory();
        let building = registers.text("dwelling", home, "building_id");
        all.extend(building.map(|building| (Scope::Building, building)));
    }

    fn add_gateway(&self, device: &str, all: &mut Vec<Place>) {
        let slot = self.features.find(EntityKind::Device, device);
        let gateway = slot.and_then(|slot| self.watchers.gateway_of(slot as u32));
        all.extend(gateway.map(|gateway| (Scope::Gateway, gateway.to_owned())));
    }
}
