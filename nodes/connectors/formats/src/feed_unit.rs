//! A department's unit as the one that a column is kept in, in exact decimals: money must not lose a fen.

use schema::dictionary::plain;

/// What is measured, the names of a unit, and how many of the measure's first unit it has: a fraction.
type Known = (&'static str, &'static [&'static str], i128, i128);

const KNOWN: &[Known] = &[
    ("money", &["0.01 cny", "fen", "分"], 1, 1),
    ("money", &["角"], 10, 1),
    ("money", &["yuan", "元", "cny", "rmb", "人民币元"], 100, 1),
    ("money", &["百元"], 10_000, 1),
    ("money", &["千元"], 100_000, 1),
    ("money", &["万元"], 1_000_000, 1),
    ("money", &["十万元"], 10_000_000, 1),
    ("money", &["百万元"], 100_000_000, 1),
    ("money", &["亿元"], 10_000_000_000, 1),
    ("area", &["m2", "m²", "㎡", "平方米", "平米"], 1, 1),
    ("area", &["亩"], 2_000, 3),
    ("area", &["ha", "公顷"], 10_000, 1),
    ("area", &["km2", "km²", "平方公里", "平方千米"], 1_000_000, 1),
    ("length", &["m", "米"], 1, 1),
    ("length", &["里"], 500, 1),
    ("length", &["km", "公里", "千米"], 1_000, 1),
    ("time", &["s", "秒"], 1, 1),
    ("time", &["min", "minutes", "分钟"], 60, 1),
    ("time", &["h", "hours", "小时"], 3_600, 1),
];

/// What a number is multiplied with: a fraction of whole numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Factor {
    above: i128,
    below: i128,
}

fn known(unit: &str) -> Option<&'static Known> {
    let unit = plain(unit);
    KNOWN.iter().find(|(_, names, ..)| names.iter().any(|name| plain(name) == unit))
}

impl Factor {
    pub(crate) fn of_number(factor: f64) -> Option<Self> {
        // Written out: 0.01 is a hundredth here, and nearly one in binary.
        let (above, below) = fraction(&factor.to_string())?;
        (above > 0).then_some(Self { above, below })
    }

    /// From a unit into the one of a column; else the units that it can be.
    pub fn between(unit: &str, column: &str) -> Result<Self, String> {
        let Some((measure, _, above, below)) = known(column) else {
            return Err("no unit of the column is known: give a factor".to_owned());
        };
        match known(unit) {
            Some((of, _, up, down)) if of == measure => {
                Ok(Self { above: up * below, below: down * above })
            }
            _ => {
                let alike = KNOWN.iter().filter(|(of, ..)| of == measure);
                let names: Vec<&str> =
                    alike.flat_map(|(_, names, ..)| names.iter().copied()).collect();
                Err(format!("known are {}, or a factor", names.join(", ")))
            }
        }
    }

    /// The number in the column's unit; `None` where the text is no number.
    pub fn apply(self, number: &str) -> Option<String> {
        let (above, below) = fraction(number.trim())?;
        let above = above.checked_mul(self.above)?;
        let below = below.checked_mul(self.below)?;
        if above % below == 0 {
            return Some((above / below).to_string());
        }
        Some((above as f64 / below as f64).to_string())
    }
}

/// A decimal number as whole numbers above and below the line.
fn fraction(number: &str) -> Option<(i128, i128)> {
    let (sign, digits) = number.strip_prefix('-').map_or((1, number), |digits| (-1, digits));
    let (whole, part) = digits.split_once('.').unwrap_or((digits, ""));
    let text = format!("{whole}{part}");
    if text.is_empty() || !text.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let below = 10_i128.checked_pow(u32::try_from(part.len()).ok()?)?;
    Some((sign * text.parse::<i128>().ok()?, below))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn converted(number: &str, unit: &str, column: &str) -> Option<String> {
        Factor::between(unit, column).unwrap().apply(number)
    }

    #[test]
    fn money_is_exact_to_the_fen() {
        for (number, unit, fen) in [
            ("1234.56", "元", "123456"),
            ("0.29", "yuan", "29"),
            ("-3", "元", "-300"),
            ("12.5", "万元", "12500000"),
            ("7", "分", "7"),
            ("1.005", "元", "100.5"),
        ] {
            assert_eq!(
                converted(number, unit, "0.01 CNY").as_deref(),
                Some(fen),
                "{number} {unit}"
            );
        }
        assert_eq!(converted("3", "亩", "m²").as_deref(), Some("2000"));
        assert_eq!(converted("500", "米", "km").as_deref(), Some("0.5"));
        for wrong in ["", "-", "1,5", "about 3", "1e3", "."] {
            assert_eq!(converted(wrong, "元", "0.01 CNY"), None, "{wrong:?}");
        }
    }

    #[test]
    fn a_factor_is_what_is_written() {
        assert_eq!(Factor::of_number(0.01).unwrap().apply("2900").as_deref(), Some("29"));
        assert_eq!(Factor::of_number(100.0).unwrap().apply("1.5").as_deref(), Some("150"));
        for wrong in [0.0, -1.0, f64::NAN, f64::INFINITY] {
            assert_eq!(Factor::of_number(wrong), None);
        }
    }

    #[test]
    fn a_unit_of_something_else_names_those_that_fit() {
        let said = Factor::between("公顷", "0.01 CNY").unwrap_err();
        assert!(said.contains("万元") && !said.contains("km"), "{said}");
        assert!(Factor::between("元", "people").unwrap_err().contains("factor"));
    }
}
