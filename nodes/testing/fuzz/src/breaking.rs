//! How a real input is broken: by its words, lines and brackets more than by its bits, so that most of it
//! still is what the parser looks for.

use crate::chance::Chance;
use std::ops::Range;

/// No input grows beyond this by being broken.
const BYTES_MAX: usize = 64 << 10;
/// Ways to break an input, one behind the other.
const WAYS_MAX: usize = 4;

/// Texts that have been taken for something else somewhere: by a parser, a terminal, a spreadsheet, a clock.
const WORDS: &str = "'' \"\" \"\"\" \\u0000 \\u001b[31m \\ud800 \\n \\r\\n \u{a0} \u{feff} \u{fffd} İ ß ﬁ é \
    e\u{301} 👩‍👩‍👧 𝟙 １２３ 居民 =1+1 <b> &amp; %00 $(id) ${x} {} {{ }} [ ] [[ ]] [] { } ( ) , \
    ; : / // /* */ # -- .. . * + - _ = > < ! ~ | @ \\ \" ' null true false not NaN nan inf \
    -inf Z 24:00 99:99 +99:99 0000-00-00 2026-01-01 2026-02-30 1970-01-01T00:00:00Z \
    9999-12-31T23:59:60Z";
const SIGNS: [&str; 10] =
    ["", " ", "\n", "\r", "\t", "\u{0}", "\u{1b}", "\u{85}", "\u{2028}", "\u{202e}"];
/// Numbers at which types end, or where a calculation leaves them.
const NUMBERS: &str = "0 -0 00 -1 1 0.0 -0.0 1e400 -1e400 1e-400 5e-324 0.1 1. .5 1e5 0x7f 1_000 127 128 255 \
    256 1093 32768 65535 65536 2147483647 2147483648 -2147483648 4294967295 4294967296 \
    9007199254740993 9223372036854775807 9223372036854775808 -9223372036854775808 \
    18446744073709551615 18446744073709551616 170141183460469231731687303715884105728 \
    100000000000000000000000000000000000000000000000000000000000000000000";
/// Bytes that UTF-8 does not have, some of other encodings, and lengths that no input has.
const BYTES: [&[u8]; 14] = [
    b"\0",
    b"\xff",
    b"\x80",
    b"\xfe\xff",
    b"\xff\xfe",
    b"\xc0\x80",
    b"\xed\xa0\x80",
    b"\xf4\x90\x80\x80",
    b"\xbe\xd3\xc3\xf1",
    b"\xa4\xa4\xa4\xe5",
    b"\0\0\0\0",
    b"\xff\xff\xff\xff",
    b"\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01",
    b"\x80\x80\x80\x80\x80\x80\x80\x80\x80\x80\x80\x01",
];

/// One of the examples, broken in one way or several.
pub(crate) fn broken(examples: &[Vec<u8>], chance: &mut Chance) -> Vec<u8> {
    let mut input = chance.one(examples).clone();
    for _ in 0..=chance.below(WAYS_MAX) {
        break_once(&mut input, examples, chance);
        input.truncate(BYTES_MAX);
    }
    input
}

fn break_once(input: &mut Vec<u8>, examples: &[Vec<u8>], chance: &mut Chance) {
    let place = piece(input, chance);
    match chance.below(15) {
        0 => input.truncate(place.start),
        1 => drop(input.drain(place)),
        2 => repeat(input, place, chance),
        3 => swap(input, place, chance),
        4 | 5 => put(input, place, one_of(WORDS, chance)),
        6 => put(input, place, chance.one(&SIGNS).as_bytes()),
        7 | 8 => {
            let place = number(input, chance);
            put(input, place, one_of(NUMBERS, chance));
        }
        9 => nest(input, place, chance),
        10 => {
            let bytes = chance.one(&BYTES);
            put(input, place.start..place.start, bytes);
        }
        11 => {
            let other = chance.one(examples);
            put(input, place, &other[piece(other, chance)]);
        }
        12 => {
            let other = chance.one(examples);
            input.truncate(place.start);
            input.extend_from_slice(&other[piece(other, chance).start..]);
        }
        13 if chance.below(8) == 0 => *input = other_encoding(input, chance),
        _ => {
            if let Some(byte) = input.get_mut(place.start) {
                *byte ^= 1 << chance.below(8);
            }
        }
    }
}

/// One word of a text.
fn one_of(words: &'static str, chance: &mut Chance) -> &'static [u8] {
    let words: Vec<&str> = words.split(' ').filter(|word| !word.is_empty()).collect();
    chance.one(&words).as_bytes()
}

fn put(input: &mut Vec<u8>, place: Range<usize>, bytes: &[u8]) {
    input.splice(place, bytes.iter().copied());
}

/// A part of the input: a word, a line, or from anywhere to anywhere near.
fn piece(input: &[u8], chance: &mut Chance) -> Range<usize> {
    let at = chance.below(input.len() + 1);
    match chance.below(8) {
        0..=3 => around(input, at, is_of_word),
        4 | 5 => around(input, at, |byte| byte != b'\n'),
        6 => at..(at + 1 + chance.below(16)).min(input.len()),
        _ => at..(at + 1 + chance.below(input.len() + 1)).min(input.len()),
    }
}

/// The bytes around a place that are of one kind; the place alone where it is not of that kind.
fn around(input: &[u8], at: usize, is_of_it: impl Fn(u8) -> bool) -> Range<usize> {
    let (before, behind) = input.split_at(at);
    let from = before.iter().rposition(|byte| !is_of_it(*byte)).map_or(0, |end| end + 1);
    let to = behind.iter().position(|byte| !is_of_it(*byte)).unwrap_or(behind.len());
    from..at + to
}

fn is_of_word(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-' | b'.') || byte >= 0x80
}

/// The next number behind some place; that place where there is none.
fn number(input: &[u8], chance: &mut Chance) -> Range<usize> {
    let from = chance.below(input.len() + 1);
    let next = input[from..].iter().position(u8::is_ascii_digit).map_or(from, |at| from + at);
    around(input, next, |byte| byte.is_ascii_digit() || byte == b'.')
}

/// As often as fits, or a few times.
fn repeat(input: &mut Vec<u8>, place: Range<usize>, chance: &mut Chance) {
    let room = BYTES_MAX.saturating_sub(input.len()) / place.len().max(1);
    let times = if chance.below(4) == 0 { room } else { room.min(1 + chance.below(40)) };
    let more = input[place.clone()].repeat(times);
    put(input, place.end..place.end, &more);
}

fn swap(input: &mut Vec<u8>, place: Range<usize>, chance: &mut Chance) {
    let other = piece(input, chance);
    let (first, second) = if place.start <= other.start { (place, other) } else { (other, place) };
    if first.end <= second.start {
        let (one, two) = (input[first.clone()].to_vec(), input[second.clone()].to_vec());
        // The later one first, so that the earlier one still lies where it was.
        put(input, second, &one);
        put(input, first, &two);
    }
}

/// Brackets, signs and openings around a part, up to many thousand deep.
fn nest(input: &mut Vec<u8>, place: Range<usize>, chance: &mut Chance) {
    let (open, close) = *chance.one(&[
        ("[", "]"),
        ("(", ")"),
        ("{\"a\":", "}"),
        ("{a=", "}"),
        ("-", ""),
        ("not ", ""),
        ("a.", ""),
        ("[a.", "]"),
        ("if(1,", ",2)"),
    ]);
    let deep = [3, 40, 200, 8_000][chance.below(4)];
    put(input, place.end..place.end, close.repeat(deep).as_bytes());
    put(input, place.start..place.start, open.repeat(deep).as_bytes());
}

/// All of it as another system writes text.
fn other_encoding(input: &[u8], chance: &mut Chance) -> Vec<u8> {
    let mark = if chance.below(2) == 0 { "\u{feff}" } else { "" };
    let text = format!("{mark}{}", String::from_utf8_lossy(input));
    let units = text.encode_utf16();
    match chance.below(3) {
        0 => units.flat_map(u16::to_le_bytes).collect(),
        1 => units.flat_map(u16::to_be_bytes).collect(),
        _ => text.replace('\n', "\r\n").into_bytes(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_repeats_its_inputs() {
        let examples = [b"a = [1, 2]\nname = \"x\"\n".to_vec(), Vec::new()];
        let inputs = |seed| -> Vec<Vec<u8>> {
            (0..300).map(|number| broken(&examples, &mut Chance::of(seed, number))).collect()
        };
        let first = inputs(7);
        assert!(first == inputs(7) && first != inputs(8));
        assert!(first.iter().all(|input| input.len() <= BYTES_MAX));
        let texts = first.iter().filter(|input| std::str::from_utf8(input).is_ok()).count();
        assert!((150..300).contains(&texts), "{texts} of 300 are text");
    }
}
