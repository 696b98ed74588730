//! The keys that notices are signed by, as they stand in `outbox.secret_file`.
//!
//! `whsec_` and base64, as the Standard Webhooks specification writes a key; on several lines several keys,
//! so that one can be changed while receivers know the other. Any other text is a key as it stands.

use base64::Engine as _;
use base64::alphabet;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};

/// What the specification writes before a key in base64.
const PREFIX: &str = "whsec_";
/// Lengths of a key in bytes, as the specification recommends.
const BYTES_MIN: usize = 24;
const BYTES_MAX: usize = 64;
const HOW_TO: &str = "echo \"whsec_$(openssl rand -base64 32)\"";
/// Said of a key whose kind its owner may have meant otherwise.
pub(super) const NO_PREFIX: &str = "the key of outbox.secret_file is taken as plain text; a receiver that has it from a Standard Webhooks library takes it as base64: then write whsec_ before it";

const BASE64: GeneralPurpose = GeneralPurpose::new(
    &alphabet::STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

#[derive(PartialEq, Eq)]
pub(super) struct Keys {
    all: Vec<Vec<u8>>,
    may_be_base64: bool,
}

impl Keys {
    pub(super) fn read(text: &str) -> Result<Self, String> {
        let text = text.trim();
        if !text.starts_with(PREFIX) {
            let decoded = BASE64.decode(text).map_or(0, |key| key.len());
            let may_be_base64 = (BYTES_MIN..=BYTES_MAX).contains(&decoded);
            return Ok(Self { all: vec![long_enough(text.as_bytes().to_vec())?], may_be_base64 });
        }
        let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
        let keys = lines.map(|line| {
            let encoded = line.strip_prefix(PREFIX).ok_or_else(|| {
                format!("of several keys each needs {PREFIX} before it, on a line of its own")
            })?;
            let key = BASE64.decode(encoded);
            long_enough(key.map_err(|_| format!("what stands behind {PREFIX} is no base64"))?)
        });
        Ok(Self { all: keys.collect::<Result<_, _>>()?, may_be_base64: false })
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &[u8]> {
        self.all.iter().map(Vec::as_slice)
    }

    /// Whether the libraries of the specification would make another key of the same text.
    pub(super) fn may_be_meant_as_base64(&self) -> bool {
        self.may_be_base64
    }
}

fn long_enough(key: Vec<u8>) -> Result<Vec<u8>, String> {
    if key.len() < BYTES_MIN {
        return Err(format!("the key has {} bytes, it needs {BYTES_MIN}: {HOW_TO}", key.len()));
    }
    Ok(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Vec<Vec<u8>>, String> {
        Keys::read(text).map(|keys| keys.all)
    }

    #[test]
    fn a_short_key_is_refused_with_how_to_make_one() {
        assert!(read("short").unwrap_err().contains("openssl"));
        assert!(read("whsec_%%%").unwrap_err().contains("base64"));
        assert_eq!(read(" 0123456789abcdef01234567 \n").unwrap()[0].len(), 24);
    }

    #[test]
    fn a_text_stays_the_key_it_was_and_is_said_to_be_one_where_it_may_be_more() {
        let plain = "MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwMfKQ9r8GKYo=";
        assert_eq!(read(plain).unwrap(), [plain.as_bytes()]);
        assert!(Keys::read(plain).unwrap().may_be_meant_as_base64());
        assert_eq!(read(&format!("whsec_{plain}")).unwrap()[0].len(), 32);
        for clear in [format!("whsec_{plain}").as_str(), "a long sentence that is nothing else"] {
            assert!(!Keys::read(clear).unwrap().may_be_meant_as_base64(), "{clear}");
        }
        let lines = "0123456789abcdef\n0123456789abcdef";
        assert_eq!(read(lines).unwrap(), [lines.as_bytes()]);
    }

    #[test]
    fn a_key_is_changed_while_both_sign() {
        let two = format!("whsec_{}\n\n whsec_{}=\n", "B".repeat(32), "A".repeat(43));
        let lengths: Vec<usize> = read(&two).unwrap().iter().map(Vec::len).collect();
        assert_eq!(lengths, [24, 32]);
        let mixed = format!("whsec_{}\nanother key of some length", "A".repeat(32));
        assert!(read(&mixed).unwrap_err().contains("each needs whsec_"));
    }
}
