//! The usual name of a file, which stands in the ids of events that have none of their own: without what
//! packers, browsers and file managers add to the name of a copy.

/// How file managers call a copy, in small letters.
const COPY: [&str; 6] = ["copy", "副本", "复件", "拷贝", "複製", "複本"];
/// The same in front of the name, as in `Copy of export.csv`.
const COPY_OF: [&str; 3] = ["copy of ", "复件 ", "複製 "];
/// Digits of a copy's number. Four are a year, which belongs to the name.
const NUMBER_DIGITS_MAX: usize = 3;

/// `export.csv` for `export (1).csv`, `export - 副本.csv`, `Copy of export.csv` and `export.csv.gz`.
pub fn usual_name(name: &str) -> String {
    let name = unpacked(name);
    // A program that does not know of the packed file's own ending puts the mark behind it.
    let name = without_marks(name);
    match name.rsplit_once('.') {
        Some((stem, ending)) if !stem.is_empty() => format!("{}.{ending}", without_marks(stem)),
        _ => name.to_owned(),
    }
}

fn unpacked(name: &str) -> &str {
    const PACKED: &str = ".gz";
    let at = name.len().saturating_sub(PACKED.len());
    match name.split_at_checked(at) {
        Some((plain, ending)) if ending.eq_ignore_ascii_case(PACKED) && !plain.is_empty() => plain,
        _ => name,
    }
}

/// A copy of a copy has several marks. What is nothing but marks is a name.
fn without_marks(mut name: &str) -> &str {
    while let Some(rest) = without_mark(name).map(str::trim).filter(|rest| !rest.is_empty()) {
        name = rest;
    }
    name
}

fn without_mark(name: &str) -> Option<&str> {
    let in_front = COPY_OF.iter().find_map(|mark| {
        let (front, rest) = name.split_at_checked(mark.len())?;
        (front.to_lowercase() == **mark).then_some(rest)
    });
    in_front.or_else(|| in_brackets(name)).or_else(|| without_word(name))
}

/// `export (1)`, `export(1)`, `export (copy)`, `export（1）`.
fn in_brackets(name: &str) -> Option<&str> {
    let inside = name.strip_suffix([')', '）'])?;
    let (rest, mark) = inside.rsplit_once(['(', '（'])?;
    (is_number(mark) || COPY.contains(&mark.to_lowercase().as_str())).then_some(rest)
}

/// `export - Copy`, `export copy 2`, `export 副本`, `export的副本`.
fn without_word(name: &str) -> Option<&str> {
    let unnumbered = match name.rsplit_once(' ') {
        Some((rest, number)) if is_number(number) => rest,
        _ => name,
    };
    let rest = COPY.iter().find_map(|word| {
        let (rest, last) =
            unnumbered.split_at_checked(unnumbered.len().checked_sub(word.len())?)?;
        (last.to_lowercase() == **word).then_some(rest)
    })?;
    let apart = rest.strip_suffix(" - ").or_else(|| rest.strip_suffix(' '));
    apart.or_else(|| rest.strip_suffix('的'))
}

fn is_number(text: &str) -> bool {
    let is_short = (1..=NUMBER_DIGITS_MAX).contains(&text.len());
    is_short && !text.starts_with('0') && text.bytes().all(|byte| byte.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_has_the_name_of_its_file() {
        for copy in [
            "export.csv",
            "export.csv.gz",
            "export.csv.GZ",
            "export (1).csv",
            "export(12).csv",
            "export（1）.csv",
            "export (1).csv.gz",
            "export.csv (1).gz",
            "export - Copy.csv",
            "export - Copy (2).csv",
            "export - Copy - Copy.csv",
            "Copy of export.csv",
            "export copy.csv",
            "export copy 2.csv",
            "export (copy).csv",
            "export - 副本.csv",
            "export - 副本 (3).csv",
            "export 副本 2.csv",
            "export的副本.csv",
            "复件 export.csv",
        ] {
            assert_eq!(usual_name(copy), "export.csv", "{copy}");
        }
        assert_eq!(usual_name("传感器 - 副本.csv"), "传感器.csv");
    }

    #[test]
    fn what_only_looks_like_a_mark_belongs_to_the_name() {
        for name in [
            "report (2026).csv",
            "room (01).csv",
            "day 2.csv",
            "photocopy.csv",
            "(1).csv",
            "copy.csv",
            "副本",
            ".gz",
            "houseB.sensors",
            "1-12-2005.data",
            ".csv",
            "",
        ] {
            assert_eq!(usual_name(name), name);
        }
    }
}
