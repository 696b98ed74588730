//! Where to put a few places so that people have the shortest way, or so that most are near one.
//!
//! The choice is improved by exchanging one place for another until no exchange helps. Prices that homes would pay for a
//! place near them (Lagrange's multipliers of "each home has one place") say how short the ways can be at best, and
//! which places to begin with next. Where both meet, the choice is proved.

use crate::Error;

/// Homes times places.
pub const CELLS_MAX: usize = 4_000_000;
/// Cells that are looked at to raise the bound; a second or two.
const WORK_MAX: usize = 400_000_000;
const ROUNDS_MAX: usize = 2_000;
/// Rounds between two choices that are improved from where the prices point.
const CHOICE_EVERY: usize = 25;
/// Rounds without a better bound after which the prices move half as far.
const PATIENCE: usize = 20;
/// Sums below it are exact also as real numbers, which prices are.
const COST_MAX: u64 = 1 << 53;
const STEP_MIN: f64 = 1e-5;

/// How far each home is from each place, in whole numbers of any unit.
#[derive(Clone, Debug)]
pub struct Distances {
    homes: usize,
    places: usize,
    /// A row a place: choosing looks at one place and all homes.
    far: Vec<u32>,
}

/// Places that were chosen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Choice {
    /// Their numbers, in order.
    pub places: Vec<usize>,
    /// People times distance to the nearest place; or how many people are out of reach.
    pub cost: u64,
    /// No choice costs less than this. Equal to `cost` where the choice is proved to be the best.
    pub least: u64,
}

impl Distances {
    /// `far` has a row a home, with the distance to each place.
    pub fn new(places: usize, far: &[u32]) -> Result<Self, Error> {
        let homes = far.len().checked_div(places).unwrap_or(0);
        if homes == 0 || homes * places != far.len() || far.len() > CELLS_MAX {
            return Err(Error::Distances { homes, places, got: far.len(), max: CELLS_MAX });
        }
        let cell = |at: usize| far[at % homes * places + at / homes];
        Ok(Self { homes, places, far: (0..far.len()).map(cell).collect() })
    }

    /// The places that make the way to the nearest one the shortest, over all people.
    pub fn shortest(&self, people: &[u32], places: usize) -> Result<Choice, Error> {
        self.choose(people, places, u64::from)
    }

    /// The places that leave the fewest people farther away than `reach`.
    pub fn covering(&self, people: &[u32], places: usize, reach: u32) -> Result<Choice, Error> {
        self.choose(people, places, |far| u64::from(far > reach))
    }

    fn choose(
        &self,
        people: &[u32],
        places: usize,
        cost: impl Fn(u32) -> u64,
    ) -> Result<Choice, Error> {
        if people.len() != self.homes {
            return Err(Error::People { got: people.len(), homes: self.homes });
        }
        if !(1..=self.places).contains(&places) {
            return Err(Error::Places { asked: places, places: self.places });
        }
        let cell = |(at, far): (usize, &u32)| u64::from(people[at % self.homes]) * cost(*far);
        let costs: Vec<u64> = self.far.iter().enumerate().map(cell).collect();
        let most = costs.iter().max().copied().unwrap_or(0).saturating_mul(self.homes as u64);
        if most > COST_MAX {
            return Err(Error::Cost);
        }
        Ok(Costs { homes: self.homes, costs }.choose(places))
    }
}

/// What each home costs at each place, a row a place.
struct Costs {
    homes: usize,
    costs: Vec<u64>,
}

impl Costs {
    fn rows(&self) -> impl Iterator<Item = &[u64]> {
        self.costs.chunks_exact(self.homes)
    }

    fn choose(&self, count: usize) -> Choice {
        let (mut places, mut cost) = self.improved(self.greedy(count));
        let mut prices = Prices::new(self, count);
        let rounds = (WORK_MAX / self.costs.len()).clamp(CHOICE_EVERY, ROUNDS_MAX);
        for round in 0..rounds {
            let open = prices.open(self, count);
            if round % CHOICE_EVERY == 0 {
                let (other, other_cost) = self.improved(open.clone());
                if other_cost < cost {
                    (places, cost) = (other, other_cost);
                }
            }
            if prices.least() >= cost || !prices.change(self, &open, cost) {
                break;
            }
        }
        places.sort_unstable();
        Choice { places, cost, least: prices.least().min(cost) }
    }

    /// One place after the other, each the best beside those before it.
    fn greedy(&self, count: usize) -> Vec<usize> {
        let mut nearest = vec![u64::MAX; self.homes];
        let mut chosen = Vec::new();
        for _ in 0..count {
            let with = |row: &[u64]| {
                row.iter().zip(&nearest).map(|(cost, nearest)| cost.min(nearest)).sum::<u64>()
            };
            let free = self.rows().enumerate().filter(|(place, _)| !chosen.contains(place));
            let Some((place, row)) = free.min_by_key(|(_, row)| with(row)) else { break };
            nearest.iter_mut().zip(row).for_each(|(nearest, cost)| *nearest = *cost.min(nearest));
            chosen.push(place);
        }
        chosen
    }

    /// Exchanges one place for another as long as that helps.
    fn improved(&self, mut chosen: Vec<usize>) -> (Vec<usize>, u64) {
        loop {
            let near = self.nearest_two(&chosen);
            let free = self.rows().enumerate().filter(|(place, _)| !chosen.contains(place));
            let swaps = free.map(|(place, row)| {
                let (out, gain) = best_exchange(row, &near, chosen.len());
                (gain, out, place)
            });
            // The first of equals.
            match swaps.reduce(|best, other| if other.0 > best.0 { other } else { best }) {
                Some((gain, out, place)) if gain > 0 => chosen[out] = place,
                _ => return (chosen, near.iter().map(|near| near.cost).sum()),
            }
        }
    }

    fn nearest_two(&self, chosen: &[usize]) -> Vec<Near> {
        let mut near = vec![Near { cost: u64::MAX, second: u64::MAX, at: 0 }; self.homes];
        for (at, place) in chosen.iter().enumerate() {
            let row = &self.costs[place * self.homes..][..self.homes];
            for (near, cost) in near.iter_mut().zip(row) {
                if *cost < near.cost {
                    *near = Near { cost: *cost, second: near.cost, at };
                } else {
                    near.second = near.second.min(*cost);
                }
            }
        }
        near
    }
}

/// What a home costs at the nearest chosen place, at the one after it, and which the nearest one is.
#[derive(Clone, Copy)]
struct Near {
    cost: u64,
    second: u64,
    at: usize,
}

/// Which chosen place to give up for another one, and what that saves.
fn best_exchange(row: &[u64], near: &[Near], chosen: usize) -> (usize, i128) {
    let (mut saved, mut lost) = (0, vec![0; chosen]);
    for (cost, near) in row.iter().zip(near) {
        saved += near.cost.saturating_sub(*cost);
        // Without its place this home goes to the next one, or to the new one.
        lost[near.at] += i128::from(near.second.min(*cost) - near.cost.min(*cost));
    }
    let least = lost.iter().enumerate().min_by_key(|(_, lost)| **lost);
    least.map_or((0, 0), |(out, lost)| (out, i128::from(saved) - lost))
}

/// What each home would pay for a place.
struct Prices {
    of_homes: Vec<f64>,
    /// The highest bound so far, and that of the newest prices.
    best: f64,
    newest: f64,
    step: f64,
    patience: usize,
}

impl Prices {
    /// As if each home went to a place of middling distance.
    fn new(costs: &Costs, count: usize) -> Self {
        let places = costs.costs.len() / costs.homes;
        let price = |home: usize| {
            let mut own: Vec<u64> = costs.rows().map(|row| row[home]).collect();
            own.sort_unstable();
            own[(places / count).min(places - 1)] as f64
        };
        let of_homes = (0..costs.homes).map(price).collect();
        Self { of_homes, best: 0.0, newest: 0.0, step: 1.0, patience: PATIENCE }
    }

    /// No choice costs less: whole numbers cost whole numbers.
    fn least(&self) -> u64 {
        (self.best - 1e-6).ceil().max(0.0) as u64
    }

    /// The places that would earn most, which gives a new bound.
    fn open(&mut self, costs: &Costs, count: usize) -> Vec<usize> {
        let earned = |row: &[u64]| {
            let pay = row.iter().zip(&self.of_homes);
            pay.map(|(cost, price)| (*cost as f64 - price).min(0.0)).sum::<f64>()
        };
        let mut places: Vec<(f64, usize)> =
            costs.rows().enumerate().map(|(place, row)| (earned(row), place)).collect();
        places.sort_by(|one, other| one.0.total_cmp(&other.0).then(one.1.cmp(&other.1)));
        places.truncate(count);
        self.newest =
            self.of_homes.iter().sum::<f64>() + places.iter().map(|each| each.0).sum::<f64>();
        if self.newest > self.best + 1e-6 {
            (self.best, self.patience) = (self.newest, PATIENCE);
        } else if self.patience > 0 {
            self.patience -= 1;
        } else {
            (self.step, self.patience) = (self.step / 2.0, PATIENCE);
        }
        places.into_iter().map(|(_, place)| place).collect()
    }

    /// Homes with several of the open places pay less, those with none more. False where that changes nothing.
    fn change(&mut self, costs: &Costs, open: &[usize], cost: u64) -> bool {
        let mut lacks = vec![1.0_f64; costs.homes];
        for place in open {
            let row = &costs.costs[place * costs.homes..][..costs.homes];
            for ((lack, cost), price) in lacks.iter_mut().zip(row).zip(&self.of_homes) {
                *lack -= f64::from(u8::from((*cost as f64) < *price));
            }
        }
        let length = lacks.iter().map(|lack| lack * lack).sum::<f64>();
        if length == 0.0 || self.step < STEP_MIN {
            return false;
        }
        let step = self.step * (1.05 * cost as f64 - self.newest) / length;
        for (price, lack) in self.of_homes.iter_mut().zip(lacks) {
            *price = (*price + step * lack).max(0.0);
        }
        true
    }
}

#[cfg(test)]
#[path = "sites_tests.rs"]
mod tests;
