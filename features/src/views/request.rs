//! The values that come with a call, for the expressions of a view.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

use crate::FeatureView;

/// A value that whoever asks for a vector may send along.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RequestValue {
    pub name: String,
    /// Stands in where none is sent; without it the value is then missing.
    #[serde(default)]
    pub default: Option<f64>,
    /// It is a text, which travels as the key of another entity does. Expressions read its code.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub category: bool,
}

/// The values of [`FeatureView::request_and_categories`], from the numbers and the named texts of a call.
pub(crate) fn with_categories<'a>(
    view: &FeatureView,
    numbers: &'a [Option<f64>],
    texts: &[(String, String)],
) -> Cow<'a, [Option<f64>]> {
    let (all, count) = (view.request_and_categories(), view.request().len());
    if all.len() == count {
        return Cow::Borrowed(numbers);
    }
    let mut values = numbers.to_vec();
    values.resize(count, None);
    values.extend(all[count..].iter().map(|value| {
        let (_, text) =
            texts.iter().find(|(name, text)| *name == value.name && !text.is_empty())?;
        // Rounded like a text in an expression.
        Some(f64::from(schema::category::code(text) as f32))
    }));
    Cow::Owned(values)
}

#[cfg(test)]
mod tests {
    use crate::{Asked, FeatureView, Store};
    use schema::{EntityKind, Kind};

    const NOW_US: i64 = 1_800_000_000_000_000;
    const VIEW: &str = r#"name = "v"
entity = "device"
version = 1
request = [{ name = "carrier", category = true }, { name = "miles", default = 2 }]
feature = [{ name = "united", expression = "request.miles * (request.carrier == 'UA')", default = -1 }]
"#;

    #[test]
    fn a_category_is_sent_as_text_beside_the_numbers() {
        let view = FeatureView::parse(VIEW).unwrap();
        assert_eq!((view.request().len(), view.request_keys()), (1, vec!["carrier"]));
        assert_eq!(FeatureView::parse(&view.to_toml().unwrap()).unwrap(), view);
        let number = FeatureView::parse(&VIEW.replace(", category = true", "")).unwrap();
        assert_ne!(number.fingerprint(), view.fingerprint());
        assert!(FeatureView::parse(&VIEW.replace("true", "true, default = 1")).is_err());

        let door = "feature = [{ name = 'doors', kind = 'door', aggregate = 'count' },";
        let view = FeatureView::parse(&VIEW.replace("feature = [", door)).unwrap();
        let mut store = Store::serving(std::iter::once(&view));
        store.advance(NOW_US);
        store.record(EntityKind::Device, "d", Kind::Door, NOW_US, 1.0);
        let read = |request: &[Option<f64>], carrier: &str| {
            let keys = &[("carrier".to_owned(), carrier.to_owned())];
            let asked = Asked { key: "d", as_of_us: NOW_US, rows: &(), request, keys };
            store.read_asked(&view, &asked).values[1]
        };
        let found = vec![read(&[Some(5.0)], "UA"), read(&[], "UA"), read(&[], "AA"), read(&[], "")];
        assert_eq!(found, [5.0, 2.0, 0.0, -1.0]);
    }
}
