//! Exact fractions: what money is computed with.

use std::cmp::Ordering;
use std::fmt;

/// A fraction in lowest terms. What leaves 128 bits has no result, never a rounded one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Exact {
    top: i128,
    /// Above 0.
    bottom: i128,
}

/// What a value is rounded to: a whole number of steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rounding {
    Down,
    Up,
    /// Half a step goes away from 0, as people round by hand.
    Nearest,
}

impl Exact {
    pub const ZERO: Self = Self::whole(0);
    pub const ONE: Self = Self::whole(1);

    pub const fn whole(number: i128) -> Self {
        Self { top: number, bottom: 1 }
    }

    /// `top` / `bottom`; nothing for a bottom of 0.
    pub fn new(top: i128, bottom: i128) -> Option<Self> {
        if bottom == 0 {
            return None;
        }
        let common = i128::try_from(divisor(top.unsigned_abs(), bottom.unsigned_abs())).ok()?;
        let sign = bottom.signum();
        Some(Self {
            top: (top / common).checked_mul(sign)?,
            bottom: (bottom / common).checked_mul(sign)?,
        })
    }

    /// A number as `12` or `12.50`, without a sign.
    pub fn parse(text: &str) -> Option<Self> {
        let (whole, broken) = text.split_once('.').unwrap_or((text, ""));
        let is_number = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
        if whole.is_empty() || text.ends_with('.') || !is_number(whole) || !is_number(broken) {
            return None;
        }
        let bottom = 10_i128.checked_pow(u32::try_from(broken.len()).ok()?)?;
        Self::new(format!("{whole}{broken}").parse().ok()?, bottom)
    }

    /// The number, where it is whole and within 64 bits.
    pub fn to_whole(self) -> Option<i64> {
        (self.bottom == 1).then(|| i64::try_from(self.top).ok()).flatten()
    }

    pub fn is_zero(self) -> bool {
        self.top == 0
    }

    pub fn is_positive(self) -> bool {
        self.top > 0
    }

    pub fn plus(self, other: Self) -> Option<Self> {
        if self.bottom == 1 && other.bottom == 1 {
            return Some(Self::whole(self.top.checked_add(other.top)?));
        }
        if self.bottom == other.bottom {
            return Self::new(self.top.checked_add(other.top)?, self.bottom);
        }
        let top = self.top.checked_mul(other.bottom)?;
        let top = top.checked_add(other.top.checked_mul(self.bottom)?)?;
        Self::new(top, self.bottom.checked_mul(other.bottom)?)
    }

    pub fn negative(self) -> Option<Self> {
        Some(Self { top: self.top.checked_neg()?, bottom: self.bottom })
    }

    pub fn minus(self, other: Self) -> Option<Self> {
        self.plus(other.negative()?)
    }

    pub fn times(self, other: Self) -> Option<Self> {
        let top = self.top.checked_mul(other.top)?;
        if self.bottom == 1 && other.bottom == 1 {
            return Some(Self::whole(top));
        }
        Self::new(top, self.bottom.checked_mul(other.bottom)?)
    }

    pub fn over(self, other: Self) -> Option<Self> {
        Self::new(self.top.checked_mul(other.bottom)?, self.bottom.checked_mul(other.top)?)
    }

    /// The whole number of steps that is next to the value.
    pub fn rounded(self, rounding: Rounding, step: Self) -> Option<Self> {
        let steps = self.over(step)?;
        let down = steps.top.div_euclid(steps.bottom);
        let rest = steps.top.rem_euclid(steps.bottom);
        let up = match rounding {
            Rounding::Down => false,
            Rounding::Up => rest > 0,
            Rounding::Nearest => match rest.cmp(&(steps.bottom - rest)) {
                Ordering::Less => false,
                Ordering::Equal => steps.top > 0,
                Ordering::Greater => true,
            },
        };
        Self::whole(down.checked_add(i128::from(up))?).times(step)
    }

    #[must_use]
    pub fn least(self, other: Self) -> Self {
        if other < self { other } else { self }
    }

    #[must_use]
    pub fn most(self, other: Self) -> Self {
        if other > self { other } else { self }
    }
}

impl Ord for Exact {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        if self.bottom == other.bottom { self.top.cmp(&other.top) } else { self.by_parts(other) }
    }
}

impl Exact {
    fn by_parts(&self, other: &Self) -> Ordering {
        // Whole parts first, then the rests upside down: nothing here can leave 128 bits.
        let (mut a, mut b) = (*self, *other);
        loop {
            let parts = a.top.div_euclid(a.bottom).cmp(&b.top.div_euclid(b.bottom));
            let (rest, other_rest) = (a.top.rem_euclid(a.bottom), b.top.rem_euclid(b.bottom));
            if parts != Ordering::Equal || rest == 0 || other_rest == 0 {
                return parts.then(rest.signum().cmp(&other_rest.signum()));
            }
            (a, b) =
                (Self { top: b.bottom, bottom: other_rest }, Self { top: a.bottom, bottom: rest });
        }
    }
}

impl PartialOrd for Exact {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// As a decimal number where it has an end, else as `2/3`.
impl fmt::Display for Exact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.bottom == 1 {
            return write!(f, "{}", self.top);
        }
        let mut scale = 1_i128;
        for digits in 1..=18 {
            scale *= 10;
            if scale % self.bottom == 0
                && let Some(top) = self.top.checked_mul(scale / self.bottom)
            {
                let sign = if top < 0 { "-" } else { "" };
                let scale = scale.unsigned_abs();
                let (whole, rest) = (top.unsigned_abs() / scale, top.unsigned_abs() % scale);
                return write!(f, "{sign}{whole}.{rest:0digits$}");
            }
        }
        write!(f, "{}/{}", self.top, self.bottom)
    }
}

/// The greatest number that divides both; 1 for two zeros.
fn divisor(mut a: u128, mut b: u128) -> u128 {
    while b != 0 {
        (a, b) = (b, a % b);
    }
    a.max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn exact(text: &str) -> Exact {
        match text.strip_prefix('-') {
            Some(text) => exact(text).negative().unwrap(),
            None => Exact::parse(text).unwrap(),
        }
    }

    #[test]
    fn a_third_of_three_is_one() {
        let third = Exact::new(-1, -3).unwrap();
        assert_eq!(third.times(Exact::whole(3)), Some(Exact::ONE));
        assert_eq!(third.plus(third).unwrap().to_string(), "2/3");
        assert_eq!(exact("0.10").plus(exact("0.20")).unwrap().to_string(), "0.3");
        assert_eq!(exact("-1.05").to_string(), "-1.05");
        assert_eq!(Exact::new(1, 0), None);
    }

    #[test]
    fn what_leaves_128_bits_has_no_result() {
        let most = Exact::whole(i128::MAX);
        assert_eq!(most.plus(Exact::ONE), None);
        assert_eq!(most.times(most), None);
        let (a, b) = (Exact::new(i128::MAX, 2).unwrap(), Exact::new(i128::MAX, 3).unwrap());
        assert!(b < a && a.minus(b).is_none());
        assert_eq!(a.minus(a), Some(Exact::ZERO));
        assert!(exact("-0.5") < exact("-0.25") && exact("0.3") > Exact::new(2, 7).unwrap());
    }

    #[test]
    fn half_a_step_goes_away_from_zero() {
        for (value, down, nearest, up) in [
            ("2.5", "2", "3", "3"),
            ("-2.5", "-3", "-3", "-2"),
            ("2.4", "2", "2", "3"),
            ("-2.6", "-3", "-3", "-2"),
            ("2", "2", "2", "2"),
        ] {
            for (rounding, want) in
                [(Rounding::Down, down), (Rounding::Nearest, nearest), (Rounding::Up, up)]
            {
                assert_eq!(
                    exact(value).rounded(rounding, Exact::ONE),
                    Some(exact(want)),
                    "{value}"
                );
            }
        }
        assert_eq!(exact("1001").rounded(Rounding::Up, exact("500")), Some(exact("1500")));
        assert_eq!(exact("1").rounded(Rounding::Up, Exact::ZERO), None);
    }
}
