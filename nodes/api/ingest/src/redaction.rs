//! Keeps clear identifiers in loaded rows and in dead letters out of the log.

use registers::DeadLetter;
use replica::Replica;
use replica::identities::unlock;
use schema::civil::IDENTIFIERS;
use schema::identity::{has_common_surname, mask_name, mask_row, possible_names, scrub};
use schema::personal::ROW_TEXTS;
use schema::table::{RowError, Table, decode_row, encode_row};
use tonic::Status;

/// How many pieces of one letter are looked up in the vault.
const LOOKUPS_MAX: usize = 512;
/// Parts of the names of JSON fields that hold identifiers.
const FIELDS: &str = "name mask phone mobile contact passport idcard id_card account bank xm \
    姓名 名字 联系 户主 户名 监护 电话 手机 证号 证件 身份证 护照 账号 帐号 卡号";

/// Masks the clear values in the mask columns of encoded rows.
pub(crate) fn mask_rows(table: &Table, rows: Vec<Vec<u8>>) -> Result<Vec<Vec<u8>>, Status> {
    if IDENTIFIERS.iter().all(|it| it.0 != table.name)
        && ROW_TEXTS.iter().all(|it| it.0 != table.name)
    {
        return Ok(rows);
    }
    let masked = rows.into_iter().map(|row| -> Result<_, RowError> {
        let mut cells = decode_row(&row)?;
        if mask_row(table, &mut cells) { encode_row(&cells) } else { Ok(row) }
    });
    masked.collect::<Result<_, _>>().map_err(|error| Status::invalid_argument(error.to_string()))
}

/// The letter without identifiers.
pub(crate) fn redact(replica: &Replica, letter: &DeadLetter) -> DeadLetter {
    let (vault, all) = {
        let state = replica.machine().read();
        (unlock(replica, &state).ok().flatten(), state.registers().identities.clone())
    };
    masked(letter, &|name| vault.as_ref().is_some_and(|it| it.find(&all, name).next().is_some()))
}

/// It works on text, because a letter is seldom valid JSON.
fn masked(letter: &DeadLetter, is_known: &dyn Fn(&str) -> bool) -> DeadLetter {
    let plain = unescape(&letter.payload);
    // What is left of a number that was cut off is not recognised.
    let is_cut = letter.bytes > letter.payload.len() as u64;
    let kept = plain.trim_end_matches(|it: char| is_cut && it.is_ascii_digit());
    let mut values = identifiers_in(kept);
    values.extend(
        possible_names(kept).take(LOOKUPS_MAX).map(|it| &kept[it]).filter(|it| is_known(it)),
    );
    values.sort_by_key(|value| std::cmp::Reverse(value.len()));
    let hide = |text: &str| {
        values.iter().fold(scrub(text), |text, value| text.replace(value, &mask_name(value)))
    };
    let (public, private) = without_positions_and_secrets(kept);
    // A reason may quote a value.
    let mut reason = letter.reason.clone();
    reason.edit(&mut |text| {
        let quoted = private.iter().filter(|it| it.len() > 3);
        *text = hide(&quoted.fold(text.clone(), |text, value| text.replace(value, "*")));
    });
    let (source, mut payload) = (scrub(&letter.source), hide(&public));
    if payload == plain {
        if source == letter.source && reason == letter.reason {
            return letter.clone();
        }
        payload.clone_from(&letter.payload);
    } else if payload.len() as u64 == letter.bytes {
        // A letter of its original length counts as whole, and a retry would send the masks.
        payload.push(' ');
    }
    // Made anew, because a masked number could be guessed from the hash of the original.
    DeadLetter::cut_short(&letter.door, &source, reason, (payload.as_bytes(), letter.bytes))
}

/// Replaces the values of fields that hold a position or a credential, and returns them too.
fn without_positions_and_secrets(text: &str) -> (String, Vec<String>) {
    let mut values = Vec::new();
    let mut parts: Vec<String> = text.split('"').map(str::to_owned).collect();
    for at in 1..parts.len() {
        let name = parts[at - 1].to_ascii_lowercase();
        let is_private = ["lat", "lon", "lng"].contains(&name.as_str())
            || ["latitude", "longitude", "secret", "password", "token", "signature"]
                .iter()
                .any(|it| name.ends_with(it));
        let Some(after) = parts[at].trim_start().strip_prefix(':').filter(|_| is_private) else {
            continue;
        };
        match after.trim_start_matches(|it: char| it.is_ascii_digit() || " .-".contains(it)) {
            "" if after.trim().is_empty() => {
                values
                    .extend(parts.get_mut(at + 1).map(|it| std::mem::replace(it, "*".to_owned())));
            }
            rest => {
                values.extend(after.strip_suffix(rest).map(|it| it.trim().to_owned()));
                parts[at] = format!(":*{rest}");
            }
        }
    }
    (parts.join("\""), values)
}

/// Decodes `\uXXXX`, and the quotes of JSON inside JSON.
fn unescape(text: &str) -> String {
    let text = text.replace("\\\\u", "\\u").replace("\\\"", "\"");
    let mut parts = text.split("\\u");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let code = part.get(..4).and_then(|hex| u32::from_str_radix(hex, 16).ok());
        plain.push(code.and_then(char::from_u32).unwrap_or('?'));
        plain.push_str(if code.is_some() { &part[4..] } else { part });
    }
    plain
}

/// The values of identifying fields, and words that look like Chinese names.
fn identifiers_in(text: &str) -> Vec<&str> {
    let parts: Vec<&str> = text.split('"').collect();
    let mut found = Vec::new();
    for (at, part) in parts.iter().enumerate() {
        let Some(after) = parts.get(at + 1).and_then(|it| it.trim().strip_prefix(':')) else {
            let words = part.split(|it: char| it != '·' && (it.is_ascii() || !it.is_alphabetic()));
            found.extend(words.filter(|word| {
                word.contains('·') || (has_common_surname(word) && word.chars().count() <= 4)
            }));
            continue;
        };
        let field = part.to_ascii_lowercase();
        if FIELDS.split(' ').any(|known| field.contains(known)) {
            let bare = after.trim_start_matches([' ', '[']);
            let number =
                bare.split(|it: char| !it.is_ascii_digit()).next().filter(|it| it.len() > 5);
            found.extend(if bare.is_empty() { parts.get(at + 2).copied() } else { number });
        }
    }
    found.retain(|value| value.len() > 3 && !value.contains('*'));
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn redact(letter: &DeadLetter) -> DeadLetter {
        masked(letter, &|name| name == "来美珍")
    }

    #[test]
    fn identifiers_go_in_any_form_and_the_letter_is_not_resent() {
        for (payload, secret) in [
            (r#"{"row": {"name_mask": "Ann Lee", "x": 1}}"#, "Ann Lee"),
            (r#"{"row":{"sex":"\u5f90\u91d1\u79c0"}}"#, "徐金秀"),
            (r#"{"payload":"{\"电话\":82620011}"}"#, "82620011"),
            (r#"{"note":"已告知来美珍本人"}"#, "来美珍"),
            (r#"{"position":{"latitude": 31.23456,"valid":true}}"#, "31.23456"),
            (r#"{"deviceSecret":"abcdef"}"#, "abcdef"),
            ("7,徐金秀,男", "徐金秀"),
            ("7,11010519491231002X", "11010519491231002X"),
        ] {
            let letter = redact(&DeadLetter::new("feed", "f", secret, payload.as_bytes()));
            assert!(!unescape(&format!("{letter:?}")).contains(secret), "{letter:?}");
            assert_ne!(letter.payload.len() as u64, letter.bytes);
            for end in 0..payload.len() {
                let cut = DeadLetter::new("feed", "f", "", &payload.as_bytes()[..end]);
                assert!(!redact(&cut).payload.contains(secret));
            }
        }
    }

    #[test]
    fn other_letters_stay_as_they_came() {
        let payload =
            r#"{"time_us":1798474537000000,"row":{"name_mask":"\u5f90**","文化":"小学"}}"#;
        let letter = DeadLetter::new("feed", "f", "no column 文化", payload.as_bytes());
        assert_eq!(redact(&letter), letter);
    }
}
