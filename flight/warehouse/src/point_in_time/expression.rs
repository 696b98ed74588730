//! On-demand arithmetic in SQL: every operation rounded as it is there, and empty where its result is no
//! finite number.

use features::{Expression, Operation, Step};

/// An operand as SQL.
struct Operand {
    made: String,
    /// It may be infinite or no number, which is still to be made empty.
    is_open: bool,
}

impl Operand {
    fn closed(self) -> String {
        if self.is_open {
            // A list of one: what it is made of is written once.
            format!("list_filter([{}], lambda made: isfinite(made))[1]", self.made)
        } else {
            self.made
        }
    }
}

/// The expression over columns; `input` gives the column, or the number, of a name. The result may still
/// be no finite number, which counts as empty.
pub(super) fn expression_sql(expression: &Expression, input: impl Fn(&str) -> String) -> String {
    let mut stack: Vec<Operand> = Vec::new();
    for step in expression.steps() {
        let operand = match step {
            Step::Number(number) => {
                Operand { made: format!("CAST('{number:?}' AS DOUBLE)"), is_open: false }
            }
            Step::Name(name) => Operand { made: input(&expression.names()[*name]), is_open: false },
            Step::Do(operation, operands) => {
                let from = stack.len().saturating_sub(*operands);
                let operands = stack.split_off(from).into_iter().enumerate();
                let operands: Vec<String> =
                    operands
                        .map(|(at, operand)| {
                            if passes_on(*operation, at) { operand.made } else { operand.closed() }
                        })
                        .collect();
                Operand {
                    made: operation_sql(*operation, &operands),
                    is_open: passes_on(*operation, 0),
                }
            }
        };
        stack.push(operand);
    }
    stack.pop().map_or_else(|| "CAST(NULL AS DOUBLE)".to_owned(), |operand| operand.made)
}

/// Whether what is no finite number makes the result none either. Then it is looked at once, behind the
/// last of such operations, and a long sum is not nested deeper than it is long.
fn passes_on(operation: Operation, operand: usize) -> bool {
    match operation {
        Operation::Add | Operation::Subtract | Operation::Multiply => true,
        // What is divided by infinity is 0.
        Operation::Divide => operand == 0,
        _ => false,
    }
}

fn operation_sql(operation: Operation, operands: &[String]) -> String {
    let one = || operands.first().map_or("NULL", String::as_str);
    let two = |sign: &str| {
        format!("({} {sign} {})", one(), operands.get(1).map_or("NULL", String::as_str))
    };
    let said = |sign: &str| format!("CAST(CAST({} AS INTEGER) AS DOUBLE)", two(sign));
    let once = |body: &str| format!("list_transform([{}], lambda each: {body})[1]", one());
    match operation {
        Operation::Add => two("+"),
        Operation::Subtract => two("-"),
        Operation::Multiply => two("*"),
        Operation::Divide => two("/"),
        Operation::Negate => format!("(-{})", one()),
        Operation::Less => said("<"),
        Operation::LessOrEqual => said("<="),
        Operation::Greater => said(">"),
        Operation::GreaterOrEqual => said(">="),
        Operation::Equal => said("="),
        Operation::NotEqual => said("<>"),
        Operation::Abs => format!("abs({})", one()),
        // DuckDB fails where there is no root.
        Operation::Sqrt => once("CASE WHEN each >= 0 THEN sqrt(each) END"),
        Operation::Ln => once("CASE WHEN each > 0 THEN ln(each) END"),
        Operation::Floor => format!("floor({})", one()),
        Operation::Ceil => format!("ceil({})", one()),
        // A cast goes to the even neighbour; what is too large for it is whole already.
        Operation::Round => once(
            "CASE WHEN abs(each) >= 4503599627370496 OR each = 0 THEN each \
             WHEN each < 0 AND each >= -0.5 THEN CAST('-0.0' AS DOUBLE) \
             ELSE CAST(CAST(each AS BIGINT) AS DOUBLE) END",
        ),
        Operation::Min => best("<", operands),
        Operation::Max => best(">", operands),
        Operation::If => {
            let arm = |at: usize| operands.get(at).map_or("NULL", String::as_str);
            format!("CASE {} = 0 WHEN true THEN {} WHEN false THEN {} END", one(), arm(2), arm(1))
        }
        Operation::Coalesce => format!("coalesce({})", operands.join(", ")),
        Operation::IsMissing => {
            format!("CASE WHEN {} IS NULL THEN 1.0::DOUBLE ELSE 0.0::DOUBLE END", one())
        }
    }
}

/// The first that no later one is better than; empty where one is.
fn best(sign: &str, operands: &[String]) -> String {
    format!(
        "list_transform([[{}]], lambda all_of: CASE WHEN len(list_filter(all_of, lambda each: each IS NULL)) = 0 \
         THEN list_reduce(all_of, lambda kept, next: CASE WHEN next {sign} kept THEN next ELSE kept END) END)[1]",
        operands.join(", ")
    )
}
