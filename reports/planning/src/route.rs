//! In which order to go to some places and back: to the nearest one next, then stretches are turned round for as long
//! as that makes the way shorter (2-opt).

use crate::Error;

/// More than anybody visits in a day.
pub const STOPS_MAX: usize = 200;

/// The numbers of points on a plane in the order of going there, the first one first.
pub fn round_trip(east: &[f64], north: &[f64]) -> Result<Vec<usize>, Error> {
    let count = east.len();
    let is_near = |value: &f64| value.abs() < 1e9;
    if count != north.len() || count > STOPS_MAX || !east.iter().chain(north).all(is_near) {
        return Err(Error::Stops { max: STOPS_MAX });
    }
    let far = |a: usize, b: usize| (east[a] - east[b]).hypot(north[a] - north[b]);
    let mut order: Vec<usize> = (0..count).collect();
    for at in 1..count {
        let from = |place: usize| far(order[at - 1], order[place]);
        let next = (at..count).min_by(|a, b| from(*a).total_cmp(&from(*b))).unwrap_or(at);
        order[at..=next].rotate_right(1);
    }
    let mut is_shorter = true;
    while std::mem::take(&mut is_shorter) {
        for (first, last) in
            (1..count).flat_map(|first| (first + 1..count).map(move |last| (first, last)))
        {
            let (before, behind) = (order[first - 1], order[(last + 1) % count]);
            let now = far(before, order[first]) + far(order[last], behind);
            // Not by what rounding gains: that would never end.
            if far(before, order[last]) + far(order[first], behind) < now * (1.0 - 1e-9) {
                order[first..=last].reverse();
                is_shorter = true;
            }
        }
    }
    Ok(order)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Of points on a circle the shortest trip is the one around it, and no other is without a crossing.
    #[test]
    fn points_on_a_circle_are_gone_round() {
        let count = 41;
        let place = |at: usize| at * 17 % count;
        let angle = |at: usize| (place(at) as f64 / count as f64).powi(2) * std::f64::consts::TAU;
        let (north, east): (Vec<f64>, Vec<f64>) = (0..count).map(|at| angle(at).sin_cos()).unzip();
        let order: Vec<usize> = round_trip(&east, &north).unwrap().into_iter().map(place).collect();
        let round: Vec<usize> = (0..count).collect();
        assert!(order == round || order[1..].iter().rev().eq(&round[1..]), "{order:?}");
    }

    #[test]
    fn few_points_have_an_order_and_wrong_ones_are_refused() {
        assert!(round_trip(&[], &[]).unwrap().is_empty());
        assert_eq!(round_trip(&[1.0; 3], &[2.0; 3]).unwrap(), [0, 1, 2]);
        assert!(round_trip(&[1.0], &[]).is_err() && round_trip(&[f64::NAN], &[0.0]).is_err());
        assert!(round_trip(&[0.0; STOPS_MAX + 1], &[0.0; STOPS_MAX + 1]).is_err());
    }
}
