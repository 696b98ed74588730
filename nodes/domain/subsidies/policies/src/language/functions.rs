//! The functions of the language.

use super::check::{Checker, Typed};
use super::syntax::{Part, Syntax};
use super::tree::{Arithmetic, Node};
use crate::exact::{Exact, Rounding};
use crate::fault::{Cause, Fault, nearest};
use crate::unit::{Kind, Span, Unit};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Function {
    Least,
    Most,
    Clamp,
    Round(Rounding),
    If,
    Sum,
    Count,
    Any,
    All,
    Age,
    Months,
    Days,
    PerMonth,
}

/// Households of ten are gone through a hundred times, not more.
const ROUNDS_MAX: usize = 2;

/// Each function by both of its names, and what it takes.
const FUNCTIONS: [(&str, &str, Function, &str); 15] = [
    ("min", "取低", Function::Least, "two values or more"),
    ("max", "取高", Function::Most, "two values or more"),
    ("clamp", "限于", Function::Clamp, "a value, the lowest and the highest"),
    ("floor", "舍去", Function::Round(Rounding::Down), "a value and the step, as 0.01元"),
    ("ceil", "进位", Function::Round(Rounding::Up), "a value and the step, as 0.01元"),
    ("round", "四舍五入", Function::Round(Rounding::Nearest), "a value and the step, as 0.01元"),
    ("if", "如果", Function::If, "a condition, the value if it holds and the other one"),
    ("sum", "合计", Function::Sum, "a value of each member"),
    ("count", "人数", Function::Count, "nothing, or a condition on each member"),
    ("any", "任一", Function::Any, "a condition on each member"),
    ("all", "全部", Function::All, "a condition on each member"),
    ("age", "周岁", Function::Age, "a date of birth"),
    ("months_between", "相隔月数", Function::Months, "two dates, the earlier one first"),
    ("days_between", "相隔天数", Function::Days, "two dates, the earlier one first"),
    (
        "per_month",
        "折合每月",
        Function::PerMonth,
        "a yearly amount and `actual`, or `average` with the clause that allows it",
    ),
];

pub(super) fn call(checker: &mut Checker<'_>, name: &str, given: &[Part]) -> Result<Typed, Fault> {
    let found = FUNCTIONS.iter().find(|(latin, han, ..)| *latin == name || *han == name);
    let Some((_, _, function, want)) = found else {
        let known = FUNCTIONS.iter().flat_map(|(latin, han, ..)| [*latin, *han]);
        let nearest = nearest(name, known);
        return checker.refuse(Cause::Function { name: name.to_owned(), nearest });
    };
    let wrong = Cause::Arguments { name: name.to_owned(), want };
    match (function, given) {
        (Function::Least, [first, rest @ ..]) if !rest.is_empty() => {
            best(checker, Arithmetic::Least, first, rest)
        }
        (Function::Most, [first, rest @ ..]) if !rest.is_empty() => {
            best(checker, Arithmetic::Most, first, rest)
        }
        (Function::Clamp, [value, low, high]) => {
            let raised = best(checker, Arithmetic::Most, value, std::slice::from_ref(low))?;
            let high = checker.part(high)?;
            checker.joined(Arithmetic::Least, &raised, &high)
        }
        (Function::Round(rounding), [value, step]) => round(checker, *rounding, value, step, wrong),
        (Function::If, [condition, yes, no]) => {
            let condition = checker.part(condition)?;
            let holds = checker.is(&condition, Kind::Truth, "yes or no")?;
            let (yes, no) = (checker.part(yes)?, checker.part(no)?);
            checker.unit(&yes)?;
            let kind = checker.common(&yes, &no)?;
            checker.typed(Node::If(holds, yes.id, no.id), kind, &[&condition, &yes, &no])
        }
        (Function::Count, []) => {
            let always = checker.node(Node::Constant(Exact::ONE), Kind::Truth)?;
            checker.typed(Node::Count(always), Kind::Number(Unit::Plain), &[])
        }
        (Function::Sum | Function::Count | Function::Any | Function::All, [of]) => {
            over_members(checker, *function, of)
        }
        (Function::Age, [born]) => {
            let born = checker.part(born)?;
            let id = checker.is(&born, Kind::Date, "a date of birth")?;
            checker.typed(Node::Age(id), Kind::Number(Unit::Time(Span::Year)), &[&born])
        }
        (Function::Months | Function::Days, [from, to]) => {
            let (from, to) = (checker.part(from)?, checker.part(to)?);
            let a = checker.is(&from, Kind::Date, "a date")?;
            let b = checker.is(&to, Kind::Date, "a date")?;
            let (node, span) = match function {
                Function::Months => (Node::Months(a, b), Span::Month),
                _ => (Node::Days(a, b), Span::Day),
            };
            checker.typed(node, Kind::Number(Unit::Time(span)), &[&from, &to])
        }
        (Function::PerMonth, [yearly, how @ ..]) => per_month(checker, yearly, how, wrong),
        _ => checker.refuse(wrong),
    }
}

/// The lowest or the highest of values.
fn best(
    checker: &mut Checker<'_>,
    sign: Arithmetic,
    first: &Part,
    rest: &[Part],
) -> Result<Typed, Fault> {
    let mut best = checker.part(first)?;
    for each in rest {
        let other = checker.part(each)?;
        best = checker.joined(sign, &best, &other)?;
    }
    Ok(best)
}

fn round(
    checker: &mut Checker<'_>,
    rounding: Rounding,
    value: &Part,
    step: &Part,
    wrong: Cause,
) -> Result<Typed, Fault> {
    let (value, step) = (checker.part(value)?, checker.part(step)?);
    // The step is a sum of money, whatever span the rounded value is for.
    let is_rate = matches!(value.kind, Kind::Number(Unit::Rate(_)));
    if !(is_rate && step.kind == Kind::Number(Unit::Money)) {
        checker.unit(&value)?;
        checker.common(&value, &step)?;
    }
    match checker.nodes[step.id] {
        Node::Constant(step) if step.is_positive() => {
            checker.typed(Node::Round(rounding, value.id, step), value.kind, &[&value])
        }
        _ => checker.refuse(wrong),
    }
}

fn per_month(
    checker: &mut Checker<'_>,
    yearly: &Part,
    how: &[Part],
    wrong: Cause,
) -> Result<Typed, Fault> {
    let yearly = checker.part(yearly)?;
    let each_year = Kind::Number(Unit::Rate(Span::Year));
    let id = checker.is(&yearly, each_year, "an amount for each year, as 元/年,")?;
    let is = |part: &Part, way: &str| matches!(&part.what, Syntax::Name(name) if name == way);
    let is_clause = |part: &Part| matches!(&part.what, Syntax::Text(clause) if !clause.is_empty());
    match how {
        // What a text sets for a year is paid in twelve parts; what a person earned is not.
        [way] if is(way, "actual") && reads_a_fact(&checker.nodes, id) => {
            return checker.refuse(Cause::Spread);
        }
        [way] if is(way, "actual") => {}
        [way, clause] if is(way, "average") && is_clause(clause) => {}
        _ => return checker.refuse(wrong),
    }
    let twelve = checker.node(Node::Constant(Exact::whole(12)), Kind::Number(Unit::Plain))?;
    let node = Node::Arithmetic(Arithmetic::Over, id, twelve);
    checker.typed(node, Kind::Number(Unit::Rate(Span::Month)), &[&yearly])
}

fn over_members(checker: &mut Checker<'_>, function: Function, of: &Part) -> Result<Typed, Fault> {
    let of = checker.part(of)?;
    if rounds(&checker.nodes, of.id) >= ROUNDS_MAX {
        let want = "sum, count, any and all stand in each other once at most";
        return checker.refuse(Cause::Shape(want));
    }
    let (node, kind) = if function == Function::Sum {
        (Node::Sum(of.id), Kind::Number(checker.unit(&of)?))
    } else {
        let id = checker.is(&of, Kind::Truth, "yes or no")?;
        match function {
            Function::Count => (Node::Count(id), Kind::Number(Unit::Plain)),
            Function::Any => (Node::Any(id), Kind::Truth),
            _ => (Node::All(id), Kind::Truth),
        }
    };
    checker.typed(node, kind, &[])
}

/// How often the members are gone through for each of them.
fn rounds(nodes: &[Node], id: usize) -> usize {
    let inner = nodes[id].uses().into_iter().map(|used| rounds(nodes, used)).max().unwrap_or(0);
    let is_round = matches!(nodes[id], Node::Sum(_) | Node::Count(_) | Node::Any(_) | Node::All(_));
    inner + usize::from(is_round)
}

fn reads_a_fact(nodes: &[Node], id: usize) -> bool {
    matches!(nodes[id], Node::Own(_) | Node::Member(_))
        || nodes[id].uses().into_iter().any(|used| reads_a_fact(nodes, used))
}
