//! Days and months in stored bytes: as the numbers `20270331` and `202703`.

use policies::{Date, Month};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

fn number(month: Month) -> i64 {
    month.first().number() / 100
}

fn read<E: serde::de::Error>(number: i64) -> Result<Month, E> {
    let first = number.checked_mul(100).and_then(|days| Date::of_number(days + 1));
    first.map(Date::month).ok_or_else(|| E::custom(format!("{number} is no month")))
}

pub(crate) mod date {
    use super::{Date, Deserialize, Deserializer, Serialize, Serializer};
    use serde::de::Error as _;

    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde hands a reference")]
    pub(crate) fn serialize<S: Serializer>(date: &Date, to: S) -> Result<S::Ok, S::Error> {
        date.number().serialize(to)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Date, D::Error> {
        let number = i64::deserialize(from)?;
        let date = Date::of_number(number).filter(|date| *date <= date.month().last());
        date.ok_or_else(|| D::Error::custom(format!("{number} is no day")))
    }
}

pub(crate) mod month {
    use super::{Deserialize, Deserializer, Month, Serialize, Serializer};

    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde hands a reference")]
    pub(crate) fn serialize<S: Serializer>(month: &Month, to: S) -> Result<S::Ok, S::Error> {
        super::number(*month).serialize(to)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Month, D::Error> {
        super::read(i64::deserialize(from)?)
    }
}

/// A month that may not be said.
pub(crate) mod some_month {
    use super::{Deserialize, Deserializer, Month, Serialize, Serializer};

    #[expect(
        clippy::ref_option,
        clippy::trivially_copy_pass_by_ref,
        reason = "serde hands a reference"
    )]
    pub(crate) fn serialize<S: Serializer>(
        month: &Option<Month>,
        to: S,
    ) -> Result<S::Ok, S::Error> {
        month.map(super::number).serialize(to)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        from: D,
    ) -> Result<Option<Month>, D::Error> {
        Option::<i64>::deserialize(from)?.map(super::read).transpose()
    }
}

/// A day that may not be said.
pub(crate) mod some_date {
    use super::{Date, Deserialize, Deserializer, Serialize, Serializer};
    use serde::de::Error as _;

    #[expect(
        clippy::ref_option,
        clippy::trivially_copy_pass_by_ref,
        reason = "serde hands a reference"
    )]
    pub(crate) fn serialize<S: Serializer>(date: &Option<Date>, to: S) -> Result<S::Ok, S::Error> {
        date.map(Date::number).serialize(to)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        from: D,
    ) -> Result<Option<Date>, D::Error> {
        let read = |number| {
            let date = Date::of_number(number).filter(|date| *date <= date.month().last());
            date.ok_or_else(|| D::Error::custom(format!("{number} is no day")))
        };
        Option::<i64>::deserialize(from)?.map(read).transpose()
    }
}
