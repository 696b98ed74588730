//! Whether a view gives what a model was made with.
//!
//! A package brings rows of its training along, golden ones and others. What the view puts in the place of a
//! missing value, and what it gives for real people, is held against them: another unit, another scale or
//! another word for "not measured" gives wrong scores that no golden row shows.

use crate::{Acceptance, Error, Missing, Package};

/// Fewer rows say too little of a feature's range.
const ROWS_MIN: usize = 16;
/// Fewer values of real entities say too little of a view.
const SERVED_MIN: usize = 20;
/// How far beyond its rows a model is relied upon, in parts of their range.
const MARGIN: f64 = 0.1;
/// One value in so many rows, and so many times the next frequent one, stands for something.
const STANDS_SHARE: f64 = 0.05;
const STANDS_TIMES: usize = 4;

/// One feature as a view gives it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ViewColumn {
    pub name: String,
    /// What it gives for a missing value.
    pub default: f64,
    /// What it gives for some entities of which the value is known.
    pub served: Vec<f32>,
}

/// What the rows know of one feature.
struct Known {
    least: f64,
    largest: f64,
    has_gaps: bool,
    /// The value that stands for a missing one.
    stand_in: Option<f32>,
    count: usize,
}

impl Package {
    /// Refuses a view that gives this model something else than it was made with, naming the feature, what
    /// the view gives and what the rows have. What the manifest states in `demands` goes before the rows.
    pub fn check_view(&self, columns: &[ViewColumn]) -> Result<(), Error> {
        let (golden, background) = (self.golden()?, self.background()?);
        let width = columns.len();
        let rows = [
            golden.as_ref().map(crate::Golden::rows),
            background.as_ref().map(crate::Background::rows),
        ];
        let (layout, signature) = (self.layout(), self.signature()?);
        for (at, column) in columns.iter().enumerate() {
            let all = rows.iter().flatten().flat_map(|rows| rows.chunks_exact(width.max(1)));
            let known = Known::of(all.filter_map(|row| row.get(at)).copied().collect());
            // Neither a length nor a flag that only selects for whom the model is has a unit to get wrong.
            let only_selects = layout.optional.contains(&column.name)
                && known.least >= known.largest
                && !self.manifest().demands.contains_key(&column.name);
            if only_selects || layout.type_of(at) != features::ValueType::Number {
                continue;
            }
            let stated = signature.columns.iter().find(|it| it.name == column.name);
            let refuses_missing = stated.is_some_and(|it| it.missing == Some(Acceptance::Refuse));
            self.check_column(column, &known, refuses_missing).map_err(|said| {
                Error::Manifest(format!(
                    "feature {} of view {}: {said}; mend the view or the training, or state it in [demands.{}]",
                    column.name,
                    self.manifest().view,
                    column.name
                ))
            })?;
        }
        Ok(())
    }

    fn check_column(
        &self,
        column: &ViewColumn,
        known: &Known,
        refuses_missing: bool,
    ) -> Result<(), String> {
        let manifest = self.manifest();
        let demand = manifest.demands.get(&column.name).copied().unwrap_or_default();
        let given = column.default as f32;
        match demand.default {
            // A row without the value is not scored.
            _ if demand.missing.unwrap_or(manifest.missing) == Missing::Refuse => {}
            _ if given.is_nan() && refuses_missing => {
                return Err(
                    "the view gives NaN for a missing value, which the model does not take"
                        .to_owned(),
                );
            }
            Some(stated) if (stated as f32).to_bits() != given.to_bits() => {
                return Err(format!(
                    "the view gives {given} for a missing value, the manifest says default = {stated}"
                ));
            }
            Some(_) => {}
            None => known.check_default(given)?,
        }
        let [least, largest] = match demand.range {
            Some(range) => range,
            None if known.count < ROWS_MIN => return Ok(()),
            // Rows in which it was never measured say nothing of its unit or scale.
            None if known.least >= f64::from(given) && known.largest <= f64::from(given) => {
                return Ok(());
            }
            None => known.reach(),
        };
        let served = column.served.iter().filter(|value| value.is_finite());
        let (inside, outside): (Vec<f32>, Vec<f32>) =
            served.copied().partition(|value| (least..=largest).contains(&f64::from(*value)));
        if inside.len() + outside.len() < SERVED_MIN || outside.len() <= inside.len() {
            return Ok(());
        }
        let example = outside.first().copied().unwrap_or_default();
        Err(format!(
            "the view gives values as {example}, the model was made with {} to {}",
            plain(demand.range.map_or(known.least, |range| range[0])),
            plain(demand.range.map_or(known.largest, |range| range[1]))
        ))
    }
}

impl Known {
    fn of(values: Vec<f32>) -> Self {
        let count = values.len();
        let mut real: Vec<f32> = values.into_iter().filter(|value| value.is_finite()).collect();
        real.sort_by(f32::total_cmp);
        let end = |value: Option<&f32>| value.copied().map_or(0.0, f64::from);
        Self {
            least: end(real.first()),
            largest: end(real.last()),
            has_gaps: real.len() < count,
            stand_in: stand_in(&real),
            count,
        }
    }

    fn reach(&self) -> [f64; 2] {
        let margin = MARGIN * (self.largest - self.least);
        [self.least - margin, self.largest + margin]
    }

    fn check_default(&self, given: f32) -> Result<(), String> {
        let [least, largest] = self.reach();
        let gives = format!("the view gives {given} for a missing value, the package's rows");
        if self.count < ROWS_MIN || (given.is_nan() && (self.has_gaps || self.stand_in.is_none())) {
            Ok(())
        } else if self.has_gaps {
            Err(format!("{gives} leave it empty, as default = nan does"))
        } else if let Some(other) = self.stand_in.filter(|other| other.to_bits() != given.to_bits())
        {
            Err(format!("{gives} have {other} there"))
        } else if !(least..=largest).contains(&f64::from(given)) {
            Err(format!("{gives} go from {} to {}", plain(self.least), plain(self.largest)))
        } else {
            Ok(())
        }
    }
}

/// The value that stands for "not measured" among measurements: of numbers with fractions that hardly repeat,
/// the one whole number that does. Counts, grades and flags repeat by nature and have none.
fn stand_in(sorted: &[f32]) -> Option<f32> {
    let mut runs: Vec<(usize, f32)> =
        sorted.chunk_by(|a, b| a.to_bits() == b.to_bits()).map(|run| (run.len(), run[0])).collect();
    runs.sort_by_key(|(count, _)| std::cmp::Reverse(*count));
    let (count, value) = *runs.first()?;
    let next = runs.get(1).map_or(0, |(count, _)| *count);
    let measured = sorted.iter().filter(|each| each.fract() != 0.0).count();
    let stands = value.fract() == 0.0
        && 2 * measured >= sorted.len() - count
        && measured > 0
        && count >= STANDS_TIMES * next
        && count as f64 >= STANDS_SHARE * sorted.len() as f64;
    stands.then_some(value)
}

/// A number that was made from an f32, as it was written.
fn plain(value: f64) -> f32 {
    value as f32
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Manifest;
    use std::collections::BTreeMap;
    use std::fmt::Write as _;

    /// Speeds of which a third is 0 for "not measured", levels from 1 to 5, a flag that is seldom set.
    fn package(more: &str) -> Package {
        let manifest = format!(
            "name = 'm'\nversion = '1'\nformat = 'onnx'\nentity = 'resident'\nview = 'v'\n\
             features = ['speed', 'level', 'flag']\n{more}"
        );
        Manifest::parse(&manifest).unwrap();
        let mut rows = "speed,level,flag,score\n".to_owned();
        for at in 0..60 {
            let speed = if at % 3 == 0 { 0.0 } else { 0.41 + 0.013 * f64::from(at) };
            let _ = writeln!(rows, "{speed},{},{},0.5", 1 + at % 5, i32::from(at == 7));
        }
        let files =
            [("manifest.toml", manifest), ("golden.csv", rows), ("model.onnx", String::new())];
        let files = files.map(|(name, text)| (name.to_owned(), text.into_bytes()));
        Package::from_files(BTreeMap::from(files)).unwrap()
    }

    fn column(name: &str, default: f64, served: &[f32]) -> ViewColumn {
        let served = served.iter().copied().cycle().take(served.len() * 30).collect();
        ViewColumn { name: name.to_owned(), default, served }
    }

    fn view() -> [ViewColumn; 3] {
        [
            column("speed", 0.0, &[0.9]),
            column("level", 1.0, &[1.0, 4.0]),
            column("flag", 0.0, &[0.0]),
        ]
    }

    #[track_caller]
    fn refused(more: &str, changed: &ViewColumn, fragment: &str) {
        let columns =
            view().map(|each| if each.name == changed.name { changed.clone() } else { each });
        let said = package(more).check_view(&columns).unwrap_err().to_string();
        assert!(said.contains(&format!("feature {} of view v", changed.name)), "{said}");
        assert!(said.contains(fragment) && !said.contains('\n'), "{said}");
    }

    #[test]
    fn a_view_like_the_rows_is_taken() {
        assert_eq!(package("").check_view(&view()), Ok(()));
    }

    #[test]
    fn another_word_for_not_measured_is_refused() {
        let walker = column("speed", 0.8, &[0.9]);
        refused("", &walker, "gives 0.8 for a missing value, the package's rows have 0 there");
        refused(
            "",
            &column("level", 0.0, &[1.0]),
            "gives 0 for a missing value, the package's rows go from 1 to 5",
        );
        let stated = "[demands.speed]\ndefault = 0.8";
        let columns = view().map(|each| if each.name == "speed" { walker.clone() } else { each });
        assert_eq!(package(stated).check_view(&columns), Ok(()));
        assert_eq!(package("[demands.speed]\nmissing = 'refuse'").check_view(&columns), Ok(()));
        refused("[demands.speed]\ndefault = 0.5", &walker, "the manifest says default = 0.5");
    }

    #[test]
    fn another_unit_or_scale_is_refused() {
        let centimetres = column("speed", 0.0, &[80.0, 95.0]);
        refused("", &centimetres, "gives values as 80, the model was made with 0 to ");
        refused(
            "",
            &column("flag", 0.0, &[1.0, 2.0, 3.0]),
            "gives values as 2, the model was made with 0 to 1",
        );
        refused(
            "[demands.level]\nrange = [1, 3]",
            &column("level", 1.0, &[4.0]),
            "made with 1 to 3",
        );
        let columns =
            view().map(|each| if each.name == "speed" { centimetres.clone() } else { each });
        assert_eq!(package("[demands.speed]\nrange = [0, 200]").check_view(&columns), Ok(()));
    }

    #[test]
    fn few_rows_say_nothing() {
        let mut files = package("").files().clone();
        files.insert("golden.csv".into(), b"speed,level,flag,score\n1,2,0,0.5\n".to_vec());
        let columns =
            [column("speed", 7.0, &[9.0]), column("level", 0.0, &[]), column("flag", 9.0, &[])];
        assert_eq!(Package::from_files(files).unwrap().check_view(&columns), Ok(()));
    }

    #[test]
    fn an_empty_cell_is_no_default() {
        let mut files = package("").files().clone();
        files.insert("background.csv".into(), b"speed,level,flag\n,2,0\n".to_vec());
        let said = Package::from_files(files).unwrap().check_view(&view()).unwrap_err().to_string();
        assert!(said.contains("feature speed") && said.contains("leave it empty"), "{said}");
    }
}
