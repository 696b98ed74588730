//! What may be stored and shown in place of an identifier.

use super::number::birth_in;
use super::{CitizenNumber, compact, email, is_mobile, is_of_email, narrow, phone, phones};
use crate::civil::IDENTIFIERS;
use crate::table::{Cell, Table};

/// A number may be written in so many groups.
const GROUPS_MAX: usize = 5;

/// `徐**`, whatever the name's length.
pub fn mask_name(name: &str) -> String {
    name.trim().chars().next().map_or_default(|first| format!("{first}**"))
}

/// Keeps two characters at each end, so neither county nor birthday.
pub fn mask_document(number: &str) -> String {
    keep_ends(&compact(number), 2, 2)
}

/// `199****9028`.
pub fn mask_phone(number: &str) -> String {
    let number = phone(number).unwrap_or_else(|| compact(number));
    if number.len() < 11 { keep_ends(&number, 0, 3) } else { keep_ends(&number, 3, 4) }
}

fn keep_ends(text: &str, first: usize, last: usize) -> String {
    let hidden = first..text.chars().count().saturating_sub(last);
    text.chars().enumerate().map(|(at, it)| if hidden.contains(&at) { '*' } else { it }).collect()
}

fn is_latin_name(text: &str) -> bool {
    text.contains(|it: char| it == ' ' || it.is_ascii_uppercase())
        && text.chars().all(|it| it.is_ascii_alphabetic() || " .,'-/".contains(it))
}

/// Masks the clear values in a row's mask columns and the numbers in its texts, and returns whether there were any.
pub fn mask_row(table: &Table, row: &mut [Cell]) -> bool {
    let mut has_changed = crate::personal::mask_row_texts(table, row, |it| *it = scrub(it));
    for column in IDENTIFIERS.iter().filter(|it| it.0 == table.name).flat_map(|it| it.1) {
        if let Some(Cell::Text(value)) = table.position(column).and_then(|at| row.get_mut(at))
            && let Some(mask) = mask_column(column, value)
        {
            (*value, has_changed) = (mask, true);
        }
    }
    has_changed
}

/// The mask of a clear value in one of [`IDENTIFIERS`]. None for a sender's own mask or token.
pub fn mask_column(column: &str, value: &str) -> Option<String> {
    let plain = compact(value);
    let digits = plain.chars().filter(char::is_ascii_digit).count();
    let letters = plain.chars().filter(char::is_ascii_alphabetic).count();
    let is_masked = plain.contains(['*', '某', '○', '〇', '●', '#']) || plain.contains("XX");
    let is_number = !is_masked && digits >= 6 && letters <= 3;
    let is_name = if plain.is_ascii() { is_latin_name(value) } else { !plain.contains('X') };
    let mask = match column {
        "name_mask" if !is_masked && is_name && plain.chars().count() > 1 => mask_name(value),
        "id_mask" if is_number => mask_document(value),
        "phone_mask" if is_number => mask_phone(phones(value).first().unwrap_or(&plain)),
        _ => scrub(value),
    };
    (mask != value).then_some(mask)
}

/// Masks the citizen numbers, telephones, bank cards and e-mail addresses in free text. Names cannot be recognised.
pub fn scrub(text: &str) -> String {
    let mut shown: Vec<char> = text.chars().collect();
    let signs: Vec<char> = text.chars().map(narrow).collect();
    let mut at = 0;
    while at < signs.len() {
        let (before, rest) = signs.split_at(at);
        if let Some(length) = number_length(before, rest) {
            shown[at + 2..at + length - 2].fill('*');
            at += length;
            continue;
        }
        if rest[0] == '@' {
            let start = at - before.iter().rev().take_while(|it| is_of_email(**it)).count();
            let end = at + rest[1..].iter().take_while(|it| is_of_email(**it)).count();
            let address: String = signs[start..=end].iter().collect();
            let address = address.trim_end_matches('.');
            if address.ends_with(char::is_alphabetic) && email(address).is_some() {
                shown[start..at].fill('*');
            }
        }
        at += 1;
    }
    shown.into_iter().collect()
}

/// Whether `rest` continues a number, is a long fraction, or lies in a hexadecimal id.
fn is_inside_other_number(before: &[char], rest: &[char]) -> bool {
    let is_hex = |sign: &&char| sign.is_ascii_hexdigit();
    match before {
        [.., '0'..='9'] => true,
        [.., '0'..='9', '.'] => {
            (12..18).contains(&rest.iter().take_while(|it| it.is_ascii_digit()).count())
        }
        _ => before
            .iter()
            .rev()
            .take_while(is_hex)
            .chain(rest.iter().take_while(is_hex))
            .nth(26)
            .is_some(),
    }
}

/// The length of the identifier with which `rest` begins.
fn number_length(before: &[char], rest: &[char]) -> Option<usize> {
    if !rest.first()?.is_ascii_digit() || is_inside_other_number(before, rest) {
        return None;
    }
    let (mut number, mut end) = (String::new(), 0);
    for group in 0..GROUPS_MAX {
        let digits = rest[end..].iter().take_while(|it| it.is_ascii_digit()).count();
        // Dates and times have groups of two.
        if digits < 3 {
            break;
        }
        number.extend(&rest[end..end + digits]);
        end += digits;
        if number.len() == 17 && matches!(rest.get(end), Some('x' | 'X')) {
            return Some(end + 1);
        }
        let is_fixed_line =
            group == 1 && number.starts_with('0') && digits >= 7 && number.len() <= 12;
        if is_fixed_line || is_identifier(&number) {
            return Some(end);
        }
        if !matches!(rest.get(end), Some(' ' | '-' | ')')) {
            break;
        }
        end += 1;
    }
    None
}

/// Timestamps, region codes and most IMEIs are none.
fn is_identifier(digits: &str) -> bool {
    match digits.len() {
        11 | 12 => is_mobile(digits) || (!digits.starts_with("00") && digits.starts_with('0')),
        13 => digits.strip_prefix("86").is_some_and(is_mobile),
        15 => !digits.starts_with("86") && CitizenNumber::parse(digits).is_ok(),
        16..=19 if digits.starts_with(['4', '5', '6']) => true,
        18 => true,
        17..=22 => birth_in(digits).is_some() || CitizenNumber::parse(digits).is_ok(),
        _ => false,
    }
}
