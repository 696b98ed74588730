//! Arithmetic over other features of a view and over values of the request.
//!
//! Two machines give the same bits: operations are done in the order written, IEEE 754 rounds them in one way, and
//! the logarithm is computed in software. A missing input makes the result missing, as NULL does in SQL; so does a
//! result that is no finite number.

mod parse;

pub(crate) use parse::REQUEST_PREFIX;
pub use parse::{ClockField, Operation, Step};

use std::sync::Arc;

/// The longest text of an expression, in bytes.
pub(crate) const EXPRESSION_BYTES_MAX: usize = 1_024;
/// The most numbers, names and operations in one.
pub(crate) const EXPRESSION_STEPS_MAX: usize = 256;

/// A checked expression.
#[derive(Clone, Debug, PartialEq)]
pub struct Expression {
    text: Arc<str>,
    /// The names in it, each once.
    names: Vec<String>,
    /// Operands before what is done with them.
    steps: Vec<Step>,
}

/// What is wrong with an expression.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ExpressionError {
    #[error(
        "the expression has {0} bytes or more than {EXPRESSION_STEPS_MAX} parts: it may have {EXPRESSION_BYTES_MAX} bytes; split it into two features"
    )]
    Long(usize),
    #[error("expression, character {at}: {want} is missing before {found:?}")]
    Expected { at: usize, want: &'static str, found: String },
    #[error(
        "expression, character {at}: it is nested deeper than {max}: split it into two features"
    )]
    Deep { at: usize, max: usize },
    #[error(
        "expression, character {at}: {name:?} is no function: it is min, max, abs, sqrt, ln, floor, ceil, round, if, coalesce or is_missing"
    )]
    Function { at: usize, name: String },
    #[error("expression, character {at}: {name} takes {want} values, {got} are given")]
    Arguments { at: usize, name: &'static str, want: &'static str, got: usize },
    #[error(
        "expression: {0:?} is no feature before this one: name one that stands above it in the view, or a value of the request as request.NAME"
    )]
    Name(String),
    #[error("expression: {0:?} is not among the view's request values: add it to `request`")]
    Request(String),
}

impl Expression {
    pub fn parse(text: &str) -> Result<Self, ExpressionError> {
        let (names, steps) = parse::parse(text)?;
        Ok(Self { text: text.trim().into(), names, steps })
    }

    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// What is done, operands before operations.
    pub fn steps(&self) -> &[Step] {
        &self.steps
    }

    /// The features and request values that it reads.
    pub fn names(&self) -> &[String] {
        &self.names
    }

    /// Whether it has `ln` or `clock.weekday`, which the last release cannot read.
    pub fn has_new_terms(&self) -> bool {
        self.steps.iter().any(|step| matches!(step, Step::Do(Operation::Ln, _)))
            || self.names.iter().any(|name| ClockField::named(name) == Some(ClockField::Weekday))
    }

    /// The results for `N` rows at once, with `input` giving the values of the name at a place of
    /// [`Expression::names`]. `stack` is scratch space that expressions share.
    pub(crate) fn evaluate<const N: usize>(
        &self,
        stack: &mut Vec<[f64; N]>,
        input: impl Fn(usize) -> [f64; N],
    ) -> [f64; N] {
        stack.clear();
        for step in &self.steps {
            match *step {
                Step::Number(number) => stack.push([finite(number); N]),
                Step::Name(name) => stack.push(input(name)),
                Step::Do(operation, operands) => {
                    // The parser has put as many operands before each operation.
                    let at = stack.len() - operands;
                    if let [first, rest @ ..] = &mut stack[at..] {
                        operation.apply(first, rest);
                    }
                    stack.truncate(at + 1);
                }
            }
        }
        stack.pop().unwrap_or([MISSING; N])
    }
}

/// A missing value during evaluation. Arithmetic passes it on without a branch.
pub(crate) const MISSING: f64 = f64::NAN;

/// Every input of an expression and every intermediate result is finite or missing.
#[inline]
pub(crate) fn finite(value: f64) -> f64 {
    if value.abs() < f64::INFINITY { value } else { MISSING }
}

impl Operation {
    /// Replaces the first operand by the result.
    #[expect(clippy::float_cmp, reason = "what is written is compared, bit by bit")]
    #[inline]
    fn apply<const N: usize>(self, first: &mut [f64; N], rest: &[[f64; N]]) {
        let compared = |a: f64, b: f64, truth: bool| {
            if a.is_nan() || b.is_nan() { MISSING } else { f64::from(truth) }
        };
        match self {
            Self::Add => fold(first, rest, |a, b| finite(a + b)),
            Self::Subtract => fold(first, rest, |a, b| finite(a - b)),
            Self::Multiply => fold(first, rest, |a, b| finite(a * b)),
            Self::Divide => fold(first, rest, |a, b| finite(a / b)),
            Self::Less => fold(first, rest, |a, b| compared(a, b, a < b)),
            Self::LessOrEqual => fold(first, rest, |a, b| compared(a, b, a <= b)),
            Self::Greater => fold(first, rest, |a, b| compared(a, b, a > b)),
            Self::GreaterOrEqual => fold(first, rest, |a, b| compared(a, b, a >= b)),
            Self::Equal => fold(first, rest, |a, b| compared(a, b, a == b)),
            Self::NotEqual => fold(first, rest, |a, b| compared(a, b, a != b)),
            // Written out, since what `f64::min` makes of two zeros is left open.
            Self::Min => fold(first, rest, |a, b| if b.is_nan() || b < a { b } else { a }),
            Self::Max => fold(first, rest, |a, b| if b.is_nan() || b > a { b } else { a }),
            Self::Coalesce => fold(first, rest, |a, b| if a.is_nan() { b } else { a }),
            Self::Negate => update(first, |a| -a),
            Self::Abs => update(first, f64::abs),
            Self::Sqrt => update(first, f64::sqrt),
            Self::Ln => update(first, |a| finite(libm::log(a))),
            Self::Floor => update(first, f64::floor),
            Self::Ceil => update(first, f64::ceil),
            Self::Round => update(first, f64::round_ties_even),
            Self::IsMissing => update(first, |a| f64::from(a.is_nan())),
            Self::If => {
                let [then, otherwise] = rest else { return first.fill(MISSING) };
                for (row, condition) in first.iter_mut().enumerate() {
                    let chosen = if *condition == 0.0 { otherwise[row] } else { then[row] };
                    *condition = if condition.is_nan() { MISSING } else { chosen };
                }
            }
        }
    }
}

#[inline]
fn update<const N: usize>(values: &mut [f64; N], change: impl Fn(f64) -> f64) {
    for value in values {
        *value = change(*value);
    }
}

#[inline]
fn fold<const N: usize>(
    first: &mut [f64; N],
    rest: &[[f64; N]],
    combine: impl Fn(f64, f64) -> f64,
) {
    for operand in rest {
        for row in 0..N {
            first[row] = combine(first[row], operand[row]);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn result(text: &str, known: &[(&str, f64)]) -> Option<f64> {
        let expression = Expression::parse(text).unwrap();
        let [result] = expression.evaluate(&mut Vec::new(), |at| {
            let name = &expression.names()[at];
            [known
                .iter()
                .find(|(each, _)| each == name)
                .map_or(MISSING, |(_, value)| finite(*value))]
        });
        Some(result).filter(|it| !it.is_nan())
    }

    #[test]
    fn arithmetic_is_what_one_expects() {
        let known = [("a", 3.0), ("b", 4.0), ("request.c", 0.5)];
        for (text, want) in [
            ("1 + 2 * 3", 7.0),
            ("(1 + 2) * 3", 9.0),
            ("2 - 3 - 4", -5.0),
            ("8 / 4 / 2", 1.0),
            ("-a * -2", 6.0),
            ("--2", 2.0),
            ("a * a + b*b", 25.0),
            ("sqrt(a*a+b*b) > 4.9", 1.0),
            ("min(b, a, 7) + max(b, a)", 7.0),
            ("if(a >= 3, b, 1 / 0)", 4.0),
            ("round(2.5) + floor(-0.5) + ceil(0.1) + abs(-2)", 4.0),
            ("request.c * 1e2", 50.0),
            ("coalesce(nothing, a) + is_missing(nothing)", 4.0),
            ("ln(1) + ln(b) / ln(2)", 2.0),
            ("a == 3", 1.0),
            ("a != 3", 0.0),
            (".5 + 1.5e-1", 0.65),
        ] {
            assert_eq!(result(text, &known), Some(want), "{text}");
        }
    }

    #[test]
    fn what_is_missing_or_infinite_is_missing() {
        for text in [
            "nothing + 1",
            "1 / 0",
            "0 / 0",
            "sqrt(-1)",
            "ln(0)",
            "1 / ln(0)",
            "ln(-1)",
            "1e308 * 10",
            "if(nothing, 1, 2)",
            "max(1, nothing)",
            "min(nothing, 1)",
            "max(1, nothing, 2)",
            "nothing != 1",
            "1 < nothing",
            "1 / (1 / 0)",
        ] {
            assert_eq!(result(text, &[]), None, "{text}");
        }
    }

    #[test]
    fn every_refusal_says_where() {
        for (text, want) in [
            ("1 +", "character 4: a number, a name or ( is missing before \"the end\""),
            ("(1", "character 3: ) is missing"),
            ("1 2", "character 3: an operator is missing before \"2\""),
            ("log(2)", "\"log\" is no function: it is min"),
            ("if(1, 2)", "if takes 3 values, 2 are given"),
            ("min()", "min takes 1 or more values, 0"),
            ("a $ b", "before \"$\""),
            ("1..2", "missing before \".\""),
            ("", "character 1"),
        ] {
            let said = Expression::parse(text).unwrap_err().to_string();
            assert!(said.contains(want), "{text}: {said}");
        }
        let deep = format!("{}1{}", "(".repeat(40), ")".repeat(40));
        assert!(Expression::parse(&deep).unwrap_err().to_string().contains("nested"));
        assert!(Expression::parse(&"1+".repeat(600)).unwrap_err().to_string().contains("1024"));
        assert!(Expression::parse(&format!("1{}", "+1".repeat(200))).is_err());
    }
}
