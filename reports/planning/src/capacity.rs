//! Capacitated maximal covering: which sites to build within a budget so that the most demand is served.
//!
//! What a set of sites serves is a maximum flow. A site adds less the more others are open, so gains that were
//! measured earlier are upper bounds. Branch and bound uses them, and its first descent is the lazy greedy choice.

use std::collections::VecDeque;

use crate::{CELLS_MAX, Error};

const BUILT_MAX: usize = 100;
const SITES_MAX: usize = 10_000;
/// Steps after which a search tries no more alternatives, and after which it is given up.
const SEARCH_WORK: usize = 20_000_000;
const WORK_MAX: usize = 2_000_000_000;

#[derive(Clone, Copy, Debug)]
pub struct Site {
    pub capacity: u32,
    /// `None` for a site that exists.
    pub cost: Option<u32>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    /// The demand that each site serves, or `None` if it is not built. Existing sites are filled first.
    pub served: Vec<Option<u64>>,
    /// No plan serves more. It equals the sum of `served` where the plan is proved optimal.
    pub most: u64,
}

/// Builds up to `count` sites, and prefers the cheaper of two plans that serve as much.
/// `pairs` has each home with each site within its reach, the nearest pairs first.
pub fn plan_sites(
    demand: &[u32],
    sites: &[Site],
    pairs: &[(usize, usize)],
    count: usize,
    budget: u64,
) -> Result<Plan, Error> {
    for (what, got, max) in [
        ("the number of sites to build", count, BUILT_MAX),
        ("the number of sites", sites.len(), SITES_MAX),
        ("the number of pairs within reach", pairs.len(), CELLS_MAX),
    ] {
        if got > max {
            return Err(Error::Range { what, min: 0, max: max as i64 });
        }
    }
    if pairs.iter().any(|(home, site)| *home >= demand.len() || *site >= sites.len()) {
        return Err(Error::Pair);
    }
    let mut flow = Flow::new(demand, sites, pairs);
    let mut served = vec![None; sites.len()];
    for site in (0..sites.len()).filter(|site| sites[*site].cost.is_none()) {
        served[site] = Some(flow.fill(site)?);
    }
    let before: u64 = served.iter().flatten().sum();
    let mut offers = Vec::new();
    for (site, cost) in sites.iter().enumerate().filter_map(|(at, it)| Some((at, it.cost?))) {
        offers.push(Offer { site, cost: cost.into(), gain: flow.gain(site)? });
    }
    let mut search = Search { flow, count, budget, best: Vec::new(), by_price: false, until: 0 };
    let mut most = u64::MAX;
    for by_price in [false, true] {
        if most > totals(&search.best).0 {
            (search.by_price, search.until) = (by_price, search.flow.work + SEARCH_WORK);
            most = most.min(search.descend(&mut Vec::new(), offers.clone())?);
        }
    }
    for offer in &search.best {
        served[offer.site] = Some(offer.gain);
    }
    Ok(Plan { served, most: before + most.max(totals(&search.best).0) })
}

#[derive(Clone, Copy)]
struct Offer {
    site: usize,
    cost: u64,
    gain: u64,
}

/// Gain and cost.
fn totals(offers: &[Offer]) -> (u64, u64) {
    offers.iter().fold((0, 0), |sum, offer| (sum.0 + offer.gain, sum.1 + offer.cost))
}

/// Puts the best last: by gain, or by gain for its cost.
fn rank(offers: &mut [Offer], by_price: bool) {
    offers.sort_by(|a, b| {
        let order =
            if by_price { (a.gain * b.cost).cmp(&(b.gain * a.cost)) } else { a.gain.cmp(&b.gain) };
        order.then((b.cost, b.site).cmp(&(a.cost, a.site)))
    });
}

/// The most that `count` of these offers can add for `money`.
fn bound(offers: &mut [Offer], count: usize, mut money: u64) -> u64 {
    rank(offers, true);
    let affordable = offers.iter().rev().map(|offer| {
        let paid = offer.cost.min(money);
        money -= paid;
        (offer.gain * paid).checked_div(offer.cost).unwrap_or(offer.gain)
    });
    let affordable: u64 = affordable.sum();
    rank(offers, false);
    affordable.min(offers.iter().rev().take(count).map(|offer| offer.gain).sum())
}

struct Search<'a> {
    flow: Flow<'a>,
    count: usize,
    budget: u64,
    best: Vec<Offer>,
    by_price: bool,
    until: usize,
}

impl Search<'_> {
    /// Tries the plans that extend `chosen`. Returns a bound on the gain of those it had no time for.
    fn descend(&mut self, chosen: &mut Vec<Offer>, mut offers: Vec<Offer>) -> Result<u64, Error> {
        let (gain, cost) = totals(chosen);
        if self.is_better(gain, cost) {
            self.best.clone_from(chosen);
        }
        let (count, money) = (self.count - chosen.len(), self.budget - cost);
        let unmet: u64 = self.flow.unmet.iter().map(|unmet| *unmet as u64).sum();
        self.flow.work += self.flow.unmet.len() / 8;
        let mut untried = None;
        loop {
            offers.retain(|offer| count > 0 && offer.gain > 0 && offer.cost <= money);
            self.flow.work += 20 * offers.len();
            let most = gain + bound(&mut offers, count, money).min(unmet);
            let cheapest = offers.iter().map(|offer| offer.cost).min();
            if !cheapest.is_some_and(|more| self.is_better(most, cost + more)) {
                return Ok(untried.unwrap_or(0));
            }
            if let Some(untried) = untried.filter(|_| self.flow.work > self.until) {
                return Ok(most.max(untried));
            }
            rank(&mut offers, self.by_price);
            let Some(offer) = offers.pop() else { continue };
            let mark = self.flow.journal.len();
            let now = self.flow.fill(offer.site)?;
            if now < offer.gain {
                offers.push(Offer { gain: now, ..offer });
            } else {
                chosen.push(offer);
                untried = untried.max(Some(self.descend(chosen, offers.clone())?));
                chosen.pop();
            }
            self.flow.undo(mark);
        }
    }

    fn is_better(&self, gain: u64, cost: u64) -> bool {
        let best = totals(&self.best);
        gain > best.0 || gain == best.0 && cost < best.1
    }
}

/// An assignment of demand to sites, whose changes can be undone.
struct Flow<'a> {
    sites: &'a [Site],
    pairs: &'a [(usize, usize)],
    of_site: Vec<Vec<usize>>,
    /// Only the pairs that carry something.
    of_home: Vec<Vec<usize>>,
    carried: Vec<i64>,
    unmet: Vec<i64>,
    free: Vec<i64>,
    journal: Vec<(usize, i64)>,
    work: usize,
}

impl<'a> Flow<'a> {
    /// Begins with everybody at the nearest existing site that has a place.
    fn new(demand: &[u32], sites: &'a [Site], pairs: &'a [(usize, usize)]) -> Self {
        let mut flow = Self {
            sites,
            pairs,
            of_site: vec![Vec::new(); sites.len()],
            of_home: vec![Vec::new(); demand.len()],
            carried: vec![0; pairs.len()],
            unmet: demand.iter().copied().map(i64::from).collect(),
            free: sites.iter().map(|site| site.capacity.into()).collect(),
            journal: Vec::new(),
            work: 0,
        };
        for (pair, (home, site)) in pairs.iter().copied().enumerate() {
            flow.of_site[site].push(pair);
            if sites[site].cost.is_none() {
                flow.carry(pair, flow.unmet[home].min(flow.free[site]));
            }
        }
        flow
    }

    fn carry(&mut self, pair: usize, amount: i64) {
        let (home, site) = self.pairs[pair];
        self.carried[pair] += amount;
        self.unmet[home] -= amount;
        self.free[site] -= amount;
        self.of_home[home].retain(|other| *other != pair);
        if self.carried[pair] > 0 {
            self.of_home[home].push(pair);
        }
    }

    fn undo(&mut self, mark: usize) {
        for (pair, amount) in self.journal.split_off(mark).into_iter().rev() {
            self.carry(pair, -amount);
        }
    }

    fn gain(&mut self, site: usize) -> Result<u64, Error> {
        let mark = self.journal.len();
        let gain = self.fill(site);
        self.undo(mark);
        gain
    }

    /// Gives a site all the demand that it can add, and returns its load. Other sites keep theirs.
    fn fill(&mut self, site: usize) -> Result<u64, Error> {
        while self.free[site] > 0 && self.augment(site) {
            if self.work > WORK_MAX {
                return Err(Error::Work);
            }
        }
        Ok(u64::from(self.sites[site].capacity) - self.free[site] as u64)
    }

    /// One breadth-first search for unmet demand, also by taking over homes of sites that can reach some.
    fn augment(&mut self, start: usize) -> bool {
        // For each site reached: the pair that it gives up, and the pair that takes that home over.
        let mut handover = vec![None; self.sites.len()];
        let (mut queue, free) = (VecDeque::from([start]), self.free[start]);
        self.work += self.sites.len();
        while let Some(site) = queue.pop_front().filter(|_| self.free[start] > 0) {
            self.work += 2 * self.of_site[site].len();
            for at in 0..self.of_site[site].len() {
                let pair = self.of_site[site][at];
                let home = self.pairs[pair].0;
                if self.unmet[home] > 0 {
                    self.push(start, pair, &handover);
                }
                for given in &self.of_home[home] {
                    let other = self.pairs[*given].1;
                    if other != start && handover[other].is_none() {
                        handover[other] = Some((*given, pair));
                        queue.push_back(other);
                    }
                }
            }
        }
        self.free[start] < free
    }

    /// Sends as much as fits along the path from `start` to the pair `last`.
    fn push(&mut self, start: usize, last: usize, handover: &[Option<(usize, usize)>]) {
        let pairs = self.pairs;
        let path =
            std::iter::successors(handover[pairs[last].1], |(_, taken)| handover[pairs[*taken].1]);
        let most = self.unmet[pairs[last].0].min(self.free[start]);
        let amount = path.clone().map(|(given, _)| self.carried[given]).fold(most, i64::min);
        if amount > 0 {
            let changes = path.flat_map(|(given, taken)| [(given, -amount), (taken, amount)]);
            for (pair, amount) in changes.chain([(last, amount)]) {
                self.carry(pair, amount);
                self.journal.push((pair, amount));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use rand::{RngExt, SeedableRng};
    use rand_chacha::ChaCha8Rng;

    use super::*;

    #[test]
    fn plans_agree_with_brute_force() {
        let mut random = ChaCha8Rng::seed_from_u64(3);
        for _ in 0..200 {
            let demand: Vec<u32> = (0..10).map(|_| random.random_range(0..30)).collect();
            let site = |at| Site {
                capacity: random.random_range(0..60),
                cost: (at > 1).then(|| random.random_range(0..9)),
            };
            let sites: Vec<Site> = (0..8).map(site).collect();
            let pairs: Vec<_> =
                (0..80).filter(|_| random.random_bool(0.3)).map(|at| (at / 8, at % 8)).collect();
            let (count, budget) = (random.random_range(0..5), random.random_range(0..20));
            let members =
                |set: u32| (0..8).filter(move |at| set >> at & 1 == 1).map(|at| sites[at]);
            let cost = |set| members(set).filter_map(|site| site.cost).map(u64::from).sum::<u64>();
            // The minimum cut: some sites count with their capacity, the others with all demand in their reach.
            let cut = |full: u32, others: u32| {
                let near = (0..10)
                    .filter(|home| pairs.iter().any(|it| it.0 == *home && others >> it.1 & 1 == 1));
                members(full)
                    .map(|site| site.capacity)
                    .chain(near.map(|home| demand[home]))
                    .sum::<u32>()
            };
            let serves = |set: u32| {
                (0..=set)
                    .filter(|full| full & !set == 0)
                    .map(|full| cut(full, set ^ full))
                    .min()
                    .unwrap()
            };
            let allowed = (3..256_u32)
                .step_by(4)
                .filter(|set| set.count_ones() <= count + 2 && cost(*set) <= budget);
            let best = allowed.map(|set| (serves(set), budget - cost(set))).max().unwrap();
            let plan = plan_sites(&demand, &sites, &pairs, count as usize, budget).unwrap();
            let built = (0..8).filter(|at| plan.served[*at].is_some()).map(|at| 1 << at).sum();
            assert_eq!((serves(built), budget - cost(built)), best);
            assert_eq!([plan.served.iter().flatten().sum(), plan.most], [u64::from(best.0); 2]);
        }
    }

    #[test]
    fn a_district_gets_a_plan_near_its_bound() {
        let mut random = ChaCha8Rng::seed_from_u64(4);
        let spots: Vec<(f64, f64)> = (0..10_000).map(|_| random.random()).collect();
        let site = |at| Site {
            capacity: random.random_range(50..400),
            cost: (at >= 200).then(|| random.random_range(20..90)),
        };
        let sites: Vec<Site> = (0..700).map(site).collect();
        let is_near = |(a, b): &(usize, usize)| {
            (spots[*a].0 - spots[*b].0).hypot(spots[*a].1 - spots[*b].1) < 0.035
        };
        let pairs: Vec<_> = (0..7_000_000).map(|at| (at / 700, at % 700)).filter(is_near).collect();
        let plan = plan_sites(&vec![8; 10_000], &sites, &pairs, 30, 1_000).unwrap();
        let [before, added] = [&plan.served[..200], &plan.served[200..]]
            .map(|part| part.iter().flatten().sum::<u64>());
        assert!(added * 100 >= (plan.most - before) * 85, "{before} + {added} of {}", plan.most);
        assert_eq!(plan_sites(&[1], &sites, &[(1, 0)], 1, 1), Err(Error::Pair));
    }
}
