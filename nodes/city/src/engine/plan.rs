//! Finds the shapes of a physical plan that Ballista 55 answers wrongly or never, without an error, once it gives
//! the partitions of a stage to different tasks.

/// Why a plan must not run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Hazard {
    /// Each task of the join sees only its part of the right side, and reports for itself which left rows matched.
    SplitOuterJoin,
    /// The scheduler swaps the sides of a join after it has cut the stages. Every task then runs that branch.
    RepeatedUnionBranch,
    /// The tasks of a union get different operators for it, and the scheduler then drops their reports.
    UnionWithoutFrom,
}

impl Hazard {
    pub(super) fn advice(self) -> &'static str {
        match self {
            Self::SplitOuterJoin => {
                "the engine would repeat rows in a LEFT or FULL JOIN, EXISTS or NOT IN over a UNION: \
                 join on equal columns, and write NOT EXISTS for NOT IN"
            }
            Self::RepeatedUnionBranch => {
                "the engine would repeat a branch of a UNION that joins a table of constants: \
                 name the constants first in FROM, or write them as literals"
            }
            Self::UnionWithoutFrom => {
                "the engine would never finish a UNION with a SELECT that has no FROM: write VALUES (...) for it"
            }
        }
    }
}

/// The operators of an `EXPLAIN FORMAT indent`, each with its indentation.
struct Plan<'a>(Vec<(usize, &'a str)>);

pub(super) fn hazard(explained: &str) -> Option<Hazard> {
    let lines = explained.lines().map(|it| (it.len() - it.trim_start().len(), it.trim_start()));
    // A literal may have line breaks.
    let plan = Plan(lines.filter(|(_, line)| name(line).ends_with("Exec")).collect());
    (0..plan.0.len()).find_map(|at| {
        let line = plan.0[at].1;
        if reports_left_rows(line) && plan.is_split(at) {
            Some(Hazard::SplitOuterJoin)
        } else if is_union(line) && plan.inputs(at).any(|branch| plan.may_be_swapped(branch)) {
            Some(Hazard::RepeatedUnionBranch)
        } else if is_union(line) && plan.inputs(at).any(|branch| plan.has_no_table(branch)) {
            Some(Hazard::UnionWithoutFrom)
        } else {
            None
        }
    })
}

impl<'a> Plan<'a> {
    fn inputs(&self, at: usize) -> impl Iterator<Item = usize> {
        let depth = self.0[at].0;
        let below = (at + 1..self.0.len()).take_while(move |it| self.0[*it].0 > depth);
        below.filter(move |it| self.0[*it].0 == depth + 2)
    }

    /// The operators that decide this one's partitions: itself, and then always the last input, which a join streams.
    /// They end with the first that merges or splits partitions.
    fn stream(&self, at: usize) -> impl Iterator<Item = &'a str> {
        let next = |at: &usize| {
            let line = self.0[*at].1;
            if merges(line) || splits(line) { None } else { self.inputs(*at).last() }
        };
        std::iter::successors(Some(at), next).map(|at| self.0[at].1)
    }

    fn is_split(&self, at: usize) -> bool {
        self.stream(at).any(splits)
    }

    fn has_no_table(&self, at: usize) -> bool {
        self.stream(at).any(|line| name(line) == "PlaceholderRowExec")
    }

    /// Whether a join streams one partition whose size the scheduler will know, which is not so for a file.
    fn may_be_swapped(&self, at: usize) -> bool {
        let from_join: Vec<_> = self.stream(at).skip_while(|line| !is_loop_join(line)).collect();
        let is_shuffled = from_join.iter().any(|line| name(line) == "HashJoinExec");
        from_join.last().is_some_and(|end| {
            !merges(end) && !splits(end) && (is_shuffled || !end.contains("file_groups="))
        })
    }
}

fn name(line: &str) -> &str {
    line.split(':').next().unwrap_or_default()
}

fn is_union(line: &str) -> bool {
    matches!(name(line), "UnionExec" | "InterleaveExec")
}

fn is_loop_join(line: &str) -> bool {
    matches!(name(line), "CrossJoinExec" | "NestedLoopJoinExec")
}

/// Whether a join holds its whole left side, and answers from it only when the right side has ended.
fn reports_left_rows(line: &str) -> bool {
    match name(line) {
        "NestedLoopJoinExec" => line.contains("join_type=Left") || line.contains("join_type=Full"),
        "HashJoinExec" => line.contains("null_aware"),
        _ => false,
    }
}

/// Whether an operator has a single partition, and takes all of its input.
fn merges(line: &str) -> bool {
    match name(line) {
        "CoalescePartitionsExec" | "SortPreservingMergeExec" | "GlobalLimitExec" => true,
        "AggregateExec" => line.contains("mode=Single,") || line.contains("mode=Final,"),
        "SortExec" => line.contains("preserve_partitioning=[false]"),
        _ => false,
    }
}

/// Whether an operator has several partitions. Ballista drops every repartitioning but that by hash.
fn splits(line: &str) -> bool {
    match name(line) {
        "RepartitionExec" => line.contains("partitioning=Hash("),
        "DataSourceExec" => {
            line.contains("file_groups={") && !line.contains("file_groups={1 group")
        }
        _ => is_union(line),
    }
}
