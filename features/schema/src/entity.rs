//! What features can be about.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::table::{Mode, Table};
use crate::{civil, dictionary, site};

macro_rules! entities {
    ($($(#[$doc:meta])* $variant:ident $name:literal,)*) => {
        /// What a feature vector describes: a row of a register whose key is one column. An entity kind is
        /// stored as its place in this list: new ones go last.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "snake_case")]
        #[repr(u8)]
        pub enum EntityKind {
            $($(#[$doc])* $variant,)*
        }

        impl EntityKind {
            pub const ALL: [Self; [$($name),*].len()] = [$(Self::$variant),*];

            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }
        }
    };
}

entities! {
    Device "device",
    Dwelling "dwelling",
    Resident "resident",
    Household "household",
    Organisation "organisation",
    /// A row of `subsidy`, or a claim.
    Application "application",
    Region "region",
    Grid "grid",
    Building "building",
    HealthSummary "health_summary",
    Assessment "assessment",
    /// An application, under the name of its register.
    Subsidy "subsidy",
    ServiceRecord "service_record",
    Meal "meal",
    Visit "visit",
    DeathCase "death_case",
    Cemetery "cemetery",
    ReportCatalog "report_catalog",
}

impl EntityKind {
    /// The kinds that programs below level 8 know. Only these have a part in the stored feature store.
    pub const ORIGINAL: [Self; 6] = [
        Self::Device,
        Self::Dwelling,
        Self::Resident,
        Self::Household,
        Self::Organisation,
        Self::Application,
    ];

    /// Whether readings are folded into its windows.
    pub const fn has_readings(self) -> bool {
        matches!(self, Self::Device | Self::Dwelling | Self::Resident)
    }

    /// Whether its key is that of a resident.
    pub const fn has_resident_keys(self) -> bool {
        matches!(self, Self::Resident | Self::HealthSummary)
    }

    /// Whether its key may be the id of a claim.
    pub const fn includes_claims(self) -> bool {
        matches!(self, Self::Application | Self::Subsidy)
    }

    /// Whether its row leads to a region.
    pub const fn has_place(self) -> bool {
        !matches!(self, Self::Cemetery | Self::ReportCatalog)
    }

    /// Whether callers see it whatever their region is, as they do its register in SQL.
    pub fn is_public(self) -> bool {
        dictionary::belonging(self.table_name()).is_none()
    }

    /// SQL for the type that the name in a column parses as.
    pub fn parse_sql(column: &str) -> String {
        format!(
            "(CASE WHEN starts_with({column}, '{}') THEN 'device' ELSE {column} END)",
            site::PREFIX
        )
    }

    /// The name of [`EntityKind::table`].
    pub const fn table_name(self) -> &'static str {
        match self {
            Self::Application => "subsidy",
            other => other.as_str(),
        }
    }

    /// The register table whose key is this entity's key.
    pub fn table(self) -> Option<&'static Table> {
        civil::table(self.table_name())
    }

    /// The place of [`EntityKind::table`] in [`civil::TABLES`].
    pub fn table_place(self) -> Option<usize> {
        civil::position(self.table_name())
    }
}

impl fmt::Display for EntityKind {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.as_str())
    }
}

/// Text that names no entity kind.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UnknownEntity {
    #[error("entity {0:?} is unknown: it is one of {all}, or site:TABLE for a declared table", all = EntityKind::ALL.map(EntityKind::as_str).join(", "))]
    Name(String),
    #[error("register {table} cannot be an entity: its key has several columns ({key})")]
    CompositeKey { table: &'static str, key: String },
}

impl FromStr for EntityKind {
    type Err = UnknownEntity;

    fn from_str(text: &str) -> Result<Self, UnknownEntity> {
        // Events name the rows of a declared table as they name devices.
        if text.strip_prefix(site::PREFIX).is_some_and(site::is_name) {
            return Ok(Self::Device);
        }
        let found = Self::ALL.into_iter().find(|each| each.as_str() == text);
        found.ok_or_else(|| match civil::table(text) {
            Some(table) if table.mode == Mode::Reference && table.key > 1 => {
                let key: Vec<_> = table.columns.iter().take(table.key).map(|it| it.name).collect();
                UnknownEntity::CompositeKey { table: table.name, key: key.join(", ") }
            }
            _ => UnknownEntity::Name(text.chars().take(64).collect()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_entity_has_a_table_with_a_key_of_one_column() {
        for (at, entity) in EntityKind::ALL.into_iter().enumerate() {
            assert_eq!(entity as usize, at);
            assert_eq!(entity.table().unwrap().key, 1);
            assert_eq!(entity.as_str().parse(), Ok(entity));
        }
        assert!(EntityKind::ALL.starts_with(&EntityKind::ORIGINAL));
        assert!("residents".parse::<EntityKind>().is_err());
    }

    #[test]
    fn every_register_is_an_entity_unless_its_key_is_composite() {
        for table in civil::TABLES.iter().filter(|table| table.mode == Mode::Reference) {
            // These only add to a resident, a dwelling, an organisation or a region.
            let extensions = [
                "absence",
                "address",
                "organisation_place",
                "region_outline",
                "region_successor",
                "rescue_note",
            ];
            let is_entity = table.key == 1 && !extensions.contains(&table.name);
            assert_eq!(table.name.parse::<EntityKind>().is_ok(), is_entity, "{}", table.name);
        }
        let error = "org_month".parse::<EntityKind>().unwrap_err().to_string();
        assert!(error.contains("several columns (org_id, ym)"), "{error}");
    }

    #[test]
    fn sql_knows_who_may_see_each_kind() {
        let rules = dictionary::belonging("feature_current").unwrap();
        for kind in EntityKind::ALL {
            let rule = rules.iter().find(|it| it.only.as_ref().unwrap().1 == kind.as_str());
            assert_eq!(
                rule.unwrap().owner == dictionary::Owner::Anybody,
                kind.is_public(),
                "{kind}"
            );
        }
    }
}
