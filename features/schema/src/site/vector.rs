//! Vectors as they are stored: in the text cell of a value, as a JSON list of the shortest digits of each `f32`.

/// The most numbers that a column or a model's output may have.
pub const LENGTH_MAX: u16 = 4_096;

pub fn to_text(numbers: &[f32]) -> String {
    let numbers: Vec<String> = numbers.iter().map(|number| format!("{number:?}")).collect();
    format!("[{}]", numbers.join(","))
}

/// A JSON list of finite numbers.
pub fn parse(text: &str) -> Option<Vec<f32>> {
    let numbers = text.strip_prefix('[')?.strip_suffix(']')?.split(',');
    numbers.map(|it| it.trim().parse().ok().filter(|it: &f32| it.is_finite())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_vector_keeps_its_bits() {
        let numbers = [0.1, -0.0, 1e-30, f32::MAX, 16_777_216.0];
        let read = parse(&to_text(&numbers)).unwrap();
        assert_eq!(
            read.into_iter().map(f32::to_bits).collect::<Vec<_>>(),
            numbers.map(f32::to_bits)
        );
        assert_eq!(parse("[1, 2.5]"), Some(vec![1.0, 2.5]));
        for wrong in ["", "[]", "1,2", "[1,,2]", "[1,NaN]", "[1e39]", "[1,null]", "[[1]]"] {
            assert_eq!(parse(wrong), None, "{wrong}");
        }
    }
}
