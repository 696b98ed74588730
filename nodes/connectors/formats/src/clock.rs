//! How a file writes time, and how that becomes microseconds since 1970.

use chrono::format::{Item, StrftimeItems};
use chrono::{DateTime, NaiveDate, NaiveDateTime};

use super::mapping::MappingError;
use super::zone::Zone;

/// How the text of an event's time is read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Clock {
    /// A number of this many nanoseconds each; nothing where its size says the unit.
    Unix {
        unit_ns: Option<i64>,
    },
    Rfc3339,
    /// A strftime-like pattern; a time without its own offset is in `zone`.
    Pattern {
        pattern: String,
        zone: Zone,
        has_offset: bool,
    },
}

/// Units of a count since 1970 by format, and below which count it is of that unit: that of the year 5138.
const UNITS: [(&str, i64, u64); 4] = [
    ("unix_s", 1_000_000_000, 100_000_000_000),
    ("unix_ms", 1_000_000, 100_000_000_000_000),
    ("unix_us", 1_000, 100_000_000_000_000_000),
    ("unix_ns", 1, u64::MAX),
];

impl Clock {
    pub(super) fn parse(
        path: &str,
        format: &str,
        offset: Option<&str>,
    ) -> Result<Self, MappingError> {
        let refuse = |reason: String| MappingError::Time { path: path.to_owned(), reason };
        let clock = match format {
            "unix" => Self::Unix { unit_ns: None },
            "rfc3339" => Self::Rfc3339,
            pattern if pattern.contains('%') => {
                if StrftimeItems::new(pattern).any(|item| matches!(item, Item::Error)) {
                    return Err(refuse(format!("the pattern {pattern:?} cannot be read")));
                }
                let has_offset =
                    ["%z", "%:z", "%#z", "%+"].iter().any(|each| pattern.contains(each));
                if !has_offset && offset.is_none() {
                    return Err(refuse(
                        "a pattern without %z needs offset = \"+08:00\"".to_owned(),
                    ));
                }
                let name = offset.unwrap_or("Z");
                let Some(zone) = Zone::parse(name) else {
                    return Err(refuse(format!(
                        "offset {name:?} is unknown: write +08:00, Z or a zone such as Europe/Berlin"
                    )));
                };
                return Ok(Self::Pattern { pattern: pattern.to_owned(), zone, has_offset });
            }
            other => match UNITS.iter().find(|(name, ..)| *name == other) {
                Some((_, unit_ns, _)) => Self::Unix { unit_ns: Some(*unit_ns) },
                None => {
                    return Err(refuse(format!(
                        "format {other:?} is none of unix, unix_s, unix_ms, unix_us, unix_ns, rfc3339 \
                         or a pattern with %"
                    )));
                }
            },
        };
        if offset.is_some() {
            return Err(refuse(format!("offset has no meaning with format {format:?}")));
        }
        Ok(clock)
    }

    /// Microseconds since 1970, UTC.
    pub(super) fn read(&self, text: &str) -> Option<i64> {
        self.read_from(text, i64::MIN)
    }

    /// The same. A local time that comes twice is the first one, unless that is shortly before `from_us`.
    pub(super) fn read_from(&self, text: &str, from_us: i64) -> Option<i64> {
        match self {
            Self::Unix { unit_ns } => unix_us(text, *unit_ns),
            Self::Rfc3339 => Some(DateTime::parse_from_rfc3339(text).ok()?.timestamp_micros()),
            Self::Pattern { pattern, zone, has_offset } => {
                let zone = (!has_offset).then_some(*zone);
                let (first_us, last_us) = by_pattern(text, pattern, zone)
                    .or_else(|| by_pattern(&with_signs_of(pattern, text)?, pattern, zone))?;
                let is_second =
                    first_us < from_us && from_us <= last_us + schema::calendar::HOUR_US;
                Some(if is_second { last_us } else { first_us })
            }
        }
    }

    /// Whether a text is a local time that its zone skips.
    fn is_skipped(&self, text: &str) -> bool {
        let Self::Pattern { pattern, has_offset: false, .. } = self else { return false };
        let in_utc = || Self::Pattern {
            pattern: pattern.clone(),
            zone: Zone::Named(chrono_tz::UTC),
            has_offset: false,
        };
        self.read(text).is_none() && in_utc().read(text).is_some()
    }

    /// Why a text that cannot be read is none.
    pub(super) fn refuse(&self, text: &str) -> String {
        if self.is_skipped(text) {
            return format!("{text:?} does not exist in this zone: clocks were put forward then");
        }
        if let Some(reason) = self.swapped(text) {
            return reason;
        }
        match (self, text.split('.').next().and_then(sized)) {
            (Self::Unix { unit_ns: Some(unit_ns) }, Some((name, sized_ns)))
                if sized_ns < *unit_ns =>
            {
                format!("{text:?} has the size of another unit: write format = {name:?}")
            }
            _ => format!("{text:?} is not such a time"),
        }
    }

    /// Says so where a text is a time only if day and month change places. What writes one day so writes all
    /// so, also those up to the 12th, which can be read either way.
    pub(super) fn swapped(&self, text: &str) -> Option<String> {
        let Self::Pattern { pattern, zone, has_offset } = self else { return None };
        let swapped = with_day_and_month_swapped(pattern)?;
        let other = Self::Pattern { pattern: swapped, zone: *zone, has_offset: *has_offset };
        if self.read(text).is_some() || other.read(text).is_none() || self.is_skipped(text) {
            return None;
        }
        let Self::Pattern { pattern: swapped, .. } = other else { return None };
        Some(format!(
            "day and month look swapped: {text:?} is not as {pattern:?}, but as {swapped:?}"
        ))
    }
}

/// As [`Zone::instants`]. Without a zone the text has an offset of its own.
fn by_pattern(text: &str, pattern: &str, zone: Option<Zone>) -> Option<(i64, i64)> {
    let Some(zone) = zone else {
        let at_us = DateTime::parse_from_str(text, pattern).ok()?.timestamp_micros();
        return Some((at_us, at_us));
    };
    let local = NaiveDateTime::parse_from_str(text, pattern).ok();
    let local =
        local.or_else(|| NaiveDate::parse_from_str(text, pattern).ok()?.and_hms_opt(0, 0, 0))?;
    zone.instants(local)
}

/// A text with the pattern's own signs in its day, as another program writes them when it saves the file:
/// `2026-11-30 08:00` of `2026/11/30 08:00` or `2026-11-30T08:00`. Only where the year stands first: there day and
/// month are never in each other's place.
fn with_signs_of(pattern: &str, text: &str) -> Option<String> {
    const SIGNS: [char; 3] = ['-', '/', '.'];
    const GAPS: [char; 2] = [' ', 'T'];
    let day = pattern.strip_prefix("%Y")?;
    let sign = day.chars().next().filter(|sign| SIGNS.contains(sign))?;
    let gap = day[1..].strip_prefix("%m")?.strip_prefix(sign)?.strip_prefix("%d")?;
    let mut parts = text.splitn(3, SIGNS);
    let (year, month, rest) = (parts.next()?, parts.next()?, parts.next()?);
    if year.len() != 4 {
        return None;
    }
    let end = rest.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(rest.len());
    let (day, rest) = rest.split_at(end);
    let gap = gap.chars().next().filter(|letter| GAPS.contains(letter));
    let rest = match (gap, rest.strip_prefix(GAPS)) {
        (Some(gap), Some(time)) => format!("{gap}{time}"),
        _ => rest.to_owned(),
    };
    Some(format!("{year}{sign}{month}{sign}{day}{rest}"))
}

/// `%m/%d/%Y` for `%d/%m/%Y`; nothing for a pattern without both.
fn with_day_and_month_swapped(pattern: &str) -> Option<String> {
    let (mut has_day, mut has_month, mut is_open) = (false, false, false);
    let swapped = pattern.chars().map(|letter| {
        let was_open = std::mem::take(&mut is_open);
        match letter {
            // `%-d` and `%_d` are days, too; `%%` is a letter.
            '-' | '_' | '0' if was_open => is_open = true,
            '%' => is_open = !was_open,
            'd' | 'e' if was_open => {
                has_day = true;
                return 'm';
            }
            'm' if was_open => {
                has_month = true;
                return 'd';
            }
            _ => {}
        }
        letter
    });
    let swapped: String = swapped.collect();
    (has_day && has_month).then_some(swapped)
}

/// The unit that a count since 1970 has by its size, and its nanoseconds.
fn sized(whole: &str) -> Option<(&'static str, i64)> {
    let count = whole.parse::<i64>().ok()?.unsigned_abs();
    let unit = UNITS.iter().find(|(.., below)| count < *below);
    unit.map(|(name, unit_ns, _)| (*name, *unit_ns))
}

/// Whole and fraction apart, so that no microsecond is lost in a float. A count that is too large for its
/// unit is none: the unit is another.
fn unix_us(text: &str, unit_ns: Option<i64>) -> Option<i64> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    if fraction.len() > 18 || !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let base: i64 = whole.parse().ok()?;
    let (_, sized_ns) = sized(whole)?;
    let unit_ns = unit_ns.unwrap_or(sized_ns);
    if sized_ns < unit_ns {
        return None;
    }
    let mut part = 0;
    let mut step = unit_ns;
    for digit in fraction.bytes() {
        step /= 10;
        part += i64::from(digit - b'0') * step;
    }
    let part = if whole.starts_with('-') { -part } else { part };
    let all_ns = i128::from(base) * i128::from(unit_ns) + i128::from(part);
    i64::try_from(all_ns / 1_000).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(format: &str, offset: Option<&str>, text: &str) -> Option<i64> {
        Clock::parse("event_time", format, offset).unwrap().read(text)
    }

    #[test]
    fn every_format_reads_the_same_instant() {
        let want = Some(1_105_489_507_250_000);
        assert_eq!(read("unix_s", None, "1105489507.25"), want);
        assert_eq!(read("unix_ms", None, "1105489507250"), want);
        assert_eq!(read("unix_us", None, "1105489507250000"), want);
        assert_eq!(read("unix_ns", None, "1105489507250000999"), want);
        for count in ["1105489507.25", "1105489507250", "1105489507250000", "1105489507250000000"] {
            assert_eq!(read("unix", None, count), want, "{count}");
        }
        assert_eq!(read("rfc3339", None, "2005-01-12T08:25:07.25+08:00"), want);
        assert_eq!(read("%Y-%m-%d %H:%M:%S%.f", Some("+08:00"), "2005-01-12 08:25:07.25"), want);
        assert_eq!(
            read("%d/%m/%Y %I:%M:%S%.f %p", Some("-06:00"), "11/01/2005 06:25:07.25 PM"),
            want
        );
        assert_eq!(read("%Y-%m-%d %H:%M:%S%.f %z", None, "2005-01-12 00:25:07.25 +0000"), want);
        assert_eq!(read("%Y %j", Some("Z"), "1970 002"), Some(86_400_000_000));
        assert_eq!(read("unix_s", None, "-0.5"), Some(-500_000));
    }

    #[test]
    fn a_day_that_begins_with_its_year_may_have_other_signs() {
        let want = read("%Y-%m-%d %H:%M", Some("+08:00"), "2026-11-03 08:05");
        assert!(want.is_some());
        for text in ["2026/11/3 8:05", "2026.11.03 08:05", "2026-11-03T08:05"] {
            for pattern in ["%Y-%m-%d %H:%M", "%Y/%m/%dT%H:%M", "%Y.%m.%d %H:%M"] {
                assert_eq!(read(pattern, Some("+08:00"), text), want, "{pattern} {text}");
            }
        }
        let day = read("%Y-%m-%d", Some("Z"), "2026/11/3");
        assert_eq!((day, day.is_some()), (read("%Y-%m-%d", Some("Z"), "2026-11-03"), true));
        assert_eq!(read("%d/%m/%Y", Some("Z"), "03.11.2026"), None, "who writes so may mean March");
        for text in ["2026/11/3 8:05", "2026/11", "26/11/3 08:05:00", "2026/13/3 08:05:00"] {
            assert_eq!(read("%Y-%m-%d %H:%M:%S", Some("Z"), text), None, "{text}");
        }
    }

    #[test]
    fn what_is_no_time_is_refused() {
        assert_eq!(read("unix_s", None, "12:30"), None);
        assert_eq!(read("unix_s", None, "99999999999999999"), None);
        assert_eq!(read("rfc3339", None, "2005-01-12 08:25"), None);
        assert!(Clock::parse("t", "%Y-%m-%d", None).is_err());
        assert!(Clock::parse("t", "%Y-%Q", Some("Z")).is_err());
        assert!(Clock::parse("t", "unix_s", Some("Z")).is_err());
        assert!(Clock::parse("t", "%Y", Some("8")).is_err());
        assert!(Clock::parse("t", "iso", None).is_err());
    }

    #[test]
    fn a_count_of_another_unit_is_refused_with_its_name() {
        let seconds = Clock::parse("t", "unix_s", None).unwrap();
        assert_eq!(seconds.read("1796104800000000000"), None);
        assert!(seconds.refuse("1796104800000000000").contains("format = \"unix_ns\""));
        assert!(seconds.refuse("1796104800000.5").contains("format = \"unix_ms\""));
        assert!(seconds.refuse("noon").contains("not such a time"));
    }

    #[test]
    fn a_day_that_can_only_be_a_month_swaps_them() {
        let clock = |format| Clock::parse("t", format, Some("+08:00")).unwrap();
        let said = clock("%d/%m/%Y %H:%M").swapped("11/13/2026 08:00").unwrap();
        assert!(said.starts_with("day and month look swapped"), "{said}");
        assert!(said.ends_with("but as \"%m/%d/%Y %H:%M\""), "{said}");
        assert!(clock("%-m/%-d/%Y").swapped("13/1/2026").is_some());
        for text in ["11/12/2026", "13/11/2026", "32/13/2026", "13/32/2026", "noon"] {
            assert_eq!(clock("%d/%m/%Y").swapped(text), None, "{text}");
        }
        assert_eq!(clock("%Y-%j").swapped("2026-400"), None);
    }
}
