//! `NaN` and `Infinity`, which Python and Triton write although JSON has no such numbers.

/// Each literal with the JSON that stands for it. A longer literal comes before its own beginning.
const LITERALS: [(&str, &str); 6] = [
    ("NaN", "null"),
    ("-NaN", "null"),
    ("Infinity", "\"Infinity\""),
    ("-Infinity", "\"-Infinity\""),
    ("Inf", "\"Infinity\""),
    ("-Inf", "\"-Infinity\""),
];

/// The text with these literals replaced outside its strings.
pub(crate) fn to_strict_json(mut rest: &[u8]) -> Vec<u8> {
    let mut strict = Vec::with_capacity(rest.len());
    let (mut in_string, mut is_escaped) = (false, false);
    while let Some((&byte, tail)) = rest.split_first() {
        if !in_string
            && matches!(byte, b'N' | b'I' | b'-')
            && let Some((literal, json)) =
                LITERALS.iter().find(|(literal, _)| rest.starts_with(literal.as_bytes()))
        {
            strict.extend_from_slice(json.as_bytes());
            rest = &rest[literal.len()..];
            continue;
        }
        in_string ^= byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        strict.push(byte);
        rest = tail;
    }
    strict
}

#[cfg(test)]
mod tests {
    use crate::inference::Request;

    #[test]
    fn literals_are_numbers_and_strings_stay() {
        let json = r#"{"id":"\"NaN\\","inputs":[
            {"name":"Inf","datatype":"FP32","shape":[4],"data":[NaN,Infinity,-Infinity,-1]}]}"#;
        let request = Request::read(json.as_bytes(), None).unwrap();
        assert_eq!((request.id.as_str(), request.inputs[0].name.as_str()), ("\"NaN\\", "Inf"));
        let numbers = [f32::NAN, f32::INFINITY, f32::NEG_INFINITY, -1.0];
        assert_eq!(request.inputs[0].raw, Some(numbers.map(f32::to_le_bytes).concat()));
        let whole = Request::read(json.replace("FP32", "INT64").as_bytes(), None);
        assert_eq!(whole.unwrap_err(), "input `Inf`: element 0: null is no INT64");
    }
}
