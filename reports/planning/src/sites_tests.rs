use super::*;
use crate::real_data::oracle;
use fuzz::Chance;

/// The cheapest of all choices, each tried out.
fn by_hand(costs: &[Vec<u64>], places: usize, chosen: &mut Vec<usize>) -> u64 {
    if places == 0 {
        let nearest = |home: &Vec<u64>| chosen.iter().map(|place| home[*place]).min().unwrap();
        return costs.iter().map(nearest).sum();
    }
    let first = chosen.last().map_or(0, |last| last + 1);
    let mut best = u64::MAX;
    for place in first..=costs[0].len() - places {
        chosen.push(place);
        best = best.min(by_hand(costs, places - 1, chosen));
        chosen.pop();
    }
    best
}

#[test]
fn a_small_town_gets_the_best_places() {
    for seed in 0..120 {
        let mut dice = Chance(seed);
        let homes = 6 + dice.below(9);
        let spots: Vec<[u32; 2]> =
            (0..homes).map(|_| [dice.below(100) as u32, dice.below(100) as u32]).collect();
        let way = |one: &[u32; 2], other: &[u32; 2]| {
            one[0].abs_diff(other[0]) + one[1].abs_diff(other[1])
        };
        let far: Vec<u32> =
            spots.iter().flat_map(|home| spots.iter().map(move |place| way(home, place))).collect();
        let people: Vec<u32> = (0..homes).map(|_| dice.below(9) as u32).collect();
        let places = 1 + dice.below(4);
        let distances = Distances::new(homes, &far).unwrap();
        let cost = |of: &dyn Fn(u32) -> u64| {
            let home = |(row, people): (&[u32], &u32)| {
                row.iter().map(|far| u64::from(*people) * of(*far)).collect()
            };
            let costs: Vec<Vec<u64>> = far.chunks(homes).zip(&people).map(home).collect();
            by_hand(&costs, places, &mut Vec::new())
        };
        let shortest = distances.shortest(&people, places).unwrap();
        assert_eq!(shortest.cost, cost(&u64::from), "seed {seed}");
        let covering = distances.covering(&people, places, 30).unwrap();
        assert_eq!(covering.cost, cost(&|far| u64::from(far > 30)), "seed {seed}");
        for choice in [shortest, covering] {
            assert!(choice.least <= choice.cost && choice.places.len() == places, "{choice:?}");
        }
    }
}

/// A benchmark of the OR-Library: a network, of which the shortest ways are the distances.
fn network(text: &str) -> (usize, Distances) {
    let mut numbers = text.split_whitespace().map(|word| word.parse::<usize>().unwrap());
    let [homes, edges, places] = std::array::from_fn(|_| numbers.next().unwrap());
    let mut far = vec![1_000_000_u32; homes * homes];
    (0..homes).for_each(|home| far[home * homes + home] = 0);
    for _ in 0..edges {
        let [one, other, length] = std::array::from_fn(|_| numbers.next().unwrap());
        // The last word on an edge counts.
        far[(one - 1) * homes + other - 1] = length as u32;
        far[(other - 1) * homes + one - 1] = length as u32;
    }
    for over in 0..homes {
        for one in 0..homes {
            for other in 0..homes {
                let detour = far[one * homes + over] + far[over * homes + other];
                far[one * homes + other] = far[one * homes + other].min(detour);
            }
        }
    }
    (places, Distances::new(homes, &far).unwrap())
}

#[test]
fn benchmarks_are_solved() {
    for (name, best) in [("pmed1.txt", 5_819), ("pmed2.txt", 4_093), ("pmed3.txt", 4_250)] {
        let Some(text) = oracle(name) else { return };
        let (places, distances) = network(&text);
        let choice = distances.shortest(&[1; 100], places).unwrap();
        println!("{name}: {choice:?}");
        assert_eq!(choice.cost, best, "{name}");
        assert!(choice.least <= best && choice.least + best / 200 >= best, "{choice:?}");
    }
}

#[test]
fn what_does_not_fit_is_refused() {
    let said = |result: Result<Choice, Error>| result.unwrap_err().to_string();
    let distances = Distances::new(2, &[1, 2, 3, 4, 5, 6]).unwrap();
    assert_eq!(
        said(distances.shortest(&[1, 1], 1)),
        "2 numbers of people for 3 homes: pass one a home"
    );
    assert_eq!(
        said(distances.shortest(&[1; 3], 3)),
        "3 of 2 places cannot be chosen: ask for 1 to 2"
    );
    assert_eq!(
        said(distances.covering(&[1; 3], 0, 1)),
        "0 of 2 places cannot be chosen: ask for 1 to 2"
    );
    assert_eq!(distances.shortest(&[1; 3], 2).unwrap().cost, 9);
    for (places, far) in [(0, vec![1]), (2, vec![1; 3]), (2, vec![]), (1, vec![1; CELLS_MAX + 1])] {
        assert!(matches!(Distances::new(places, &far), Err(Error::Distances { .. })), "{places}");
    }
}
