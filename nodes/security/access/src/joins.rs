//! Secrets by which a machine joins the cluster: they hold for an hour and for three machines.

use crate::check::{full, refuse};
use crate::pass::Digest;
use schema::Refusal;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const LIVE_MAX: usize = 16;
const USES: u32 = 3;
const LIFE_US: i64 = 3_600 * 1_000_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Join {
    ends_us: i64,
    uses_left: u32,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Joins {
    secrets: BTreeMap<Digest, Join>,
}

impl Joins {
    pub(crate) fn check(&self, secret: &Digest, now_us: i64) -> Result<(), Refusal> {
        let live = self.secrets.get(secret).filter(|join| now_us < join.ends_us);
        if live.is_some_and(|join| join.uses_left > 0) {
            return Ok(());
        }
        refuse(format!(
            "this join line does not hold: one is good for an hour and {USES} machines; ask a member for another"
        ))
    }

    pub(crate) fn add(&mut self, secret: Digest, now_us: i64) -> Result<(), Refusal> {
        self.secrets.retain(|_, join| now_us < join.ends_us && join.uses_left > 0);
        if self.secrets.len() >= LIVE_MAX {
            return full(format!("{LIVE_MAX} join lines hold already: use one, or wait an hour"));
        }
        self.secrets
            .insert(secret, Join { ends_us: now_us.saturating_add(LIFE_US), uses_left: USES });
        Ok(())
    }

    pub(crate) fn take(&mut self, secret: &Digest, now_us: i64) -> Result<u32, Refusal> {
        self.check(secret, now_us)?;
        let mut join = self.secrets.remove(secret).unwrap_or(Join { ends_us: 0, uses_left: 1 });
        join.uses_left -= 1;
        if join.uses_left > 0 {
            self.secrets.insert(*secret, join);
        }
        Ok(join.uses_left)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_join_line_holds_for_three_machines_and_an_hour() {
        let mut joins = Joins::default();
        joins.add([1; 32], 0).unwrap();
        assert_eq!((joins.take(&[1; 32], 0), joins.take(&[1; 32], LIFE_US - 1)), (Ok(2), Ok(1)));
        assert_eq!(joins.take(&[1; 32], 5), Ok(0));
        assert!(
            joins.take(&[1; 32], 6).unwrap_err().to_string().contains("ask a member for another")
        );
        joins.add([2; 32], 0).unwrap();
        assert!(joins.check(&[2; 32], LIFE_US).is_err() && joins.check(&[3; 32], 0).is_err());
        for each in 3..18 {
            joins.add([each; 32], 1).unwrap();
        }
        assert!(joins.add([99; 32], 1).unwrap_err().to_string().starts_with("16 join lines"));
        joins.add([99; 32], LIFE_US + 1).unwrap();
        assert_eq!(joins.secrets.len(), 1);
    }
}
