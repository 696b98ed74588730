//! Keeps a resident who was handed over from being counted twice, or not at all, between two districts' publications.

use warehouse::city::Manifest;

/// The districts whose `next` publications have to be shown together with that of `first`. `None` while one of them has
/// not published a handover that another has.
///
/// `shown` has only fresh publications. So nobody waits for a district that answers already call stale or missing.
pub(crate) fn together(
    first: usize,
    shown: &[Option<&Manifest>],
    next: &[Option<&Manifest>],
) -> Option<Vec<usize>> {
    let with = |own: &Manifest, other: &Manifest| own.handovers.get(&other.district).copied();
    let (mut group, mut done) = (vec![first], 0);
    while let Some(&at) = group.get(done) {
        done += 1;
        let (Some(old), Some(new)) = (shown[at], next[at]) else { continue };
        for (peer, other) in shown.iter().enumerate().filter_map(|(at, it)| Some((at, (*it)?))) {
            if with(old, other) != with(other, old) || with(new, other) == with(old, other) {
                continue;
            }
            next[peer].filter(|other| with(new, other) == with(other, new))?;
            if !group.contains(&peer) {
                group.push(peer);
            }
        }
    }
    Some(group)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_sides_of_a_handover_are_shown_together() {
        let of = |district: &str, peers: &[&str]| Manifest {
            district: district.to_owned(),
            handovers: peers.iter().map(|peer| ((*peer).to_owned(), 7)).collect(),
            ..Manifest::default()
        };
        let [a, b, c] = ["a", "b", "c"].map(|it| of(it, &[]));
        let (gave, took) = (of("a", &["b"]), of("b", &["a"]));
        let shown = [Some(&a), Some(&b), Some(&c)];
        assert_eq!(together(0, &shown, &[Some(&gave), None, None]), None);
        assert_eq!(together(1, &shown, &[Some(&gave), Some(&b), None]), Some(vec![1]));
        assert_eq!(together(1, &shown, &[Some(&gave), Some(&took), None]), Some(vec![1, 0]));
        assert_eq!(together(0, &[Some(&a), None], &[Some(&gave), None]), Some(vec![0]));
    }
}
