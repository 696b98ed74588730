//! The elements of one tensor: JSON into the raw form, and back.

use serde::Serialize;
use serde::de::{DeserializeSeed, Deserializer, Error, SeqAccess, Visitor};
use serde_json::value::{RawValue, to_raw_value};
use std::fmt::{self, Formatter};

/// Elements as JSON has them, flat or in lists by their dimensions.
#[derive(Debug)]
pub(super) struct Elements<'a> {
    datatype: &'a str,
    pub(super) count: usize,
    pub(super) raw: Vec<u8>,
}

impl<'a> Elements<'a> {
    pub(super) fn read(datatype: &'a str, json: &str) -> Result<Self, String> {
        let mut elements = Self { datatype, count: 0, raw: Vec::new() };
        let mut json = serde_json::Deserializer::from_str(json);
        match Filling(&mut elements).deserialize(&mut json) {
            Ok(()) => Ok(elements),
            Err(error) => {
                let said = error.to_string();
                // The place is one in the tensor's own text, of which the sender sees nothing.
                let said = said.split_once(" at line ").map_or(said.as_str(), |(said, _)| said);
                Err(format!("element {}: {said}", elements.count))
            }
        }
    }

    /// False where the datatype has no such value.
    fn put(&mut self, scalar: Scalar<'_>) -> bool {
        macro_rules! whole {
            ($kind:ty) => {
                match scalar {
                    Scalar::Whole(number) => <$kind>::try_from(number).ok().map(|number| {
                        self.raw.extend_from_slice(&number.to_le_bytes());
                    }),
                    _ => None,
                }
            };
        }
        let put = match self.datatype {
            "BOOL" => match scalar {
                Scalar::Truth(truth) => {
                    self.raw.push(u8::from(truth));
                    Some(())
                }
                _ => None,
            },
            "INT8" => whole!(i8),
            "INT16" => whole!(i16),
            "INT32" => whole!(i32),
            "INT64" => whole!(i64),
            "UINT8" => whole!(u8),
            "UINT16" => whole!(u16),
            "UINT32" => whole!(u32),
            "UINT64" => whole!(u64),
            "FP64" => scalar.number().map(|number| {
                self.raw.extend_from_slice(&number.to_le_bytes());
            }),
            "BYTES" => match scalar {
                Scalar::Text(text) => u32::try_from(text.len()).ok().map(|bytes| {
                    self.raw.extend_from_slice(&bytes.to_le_bytes());
                    self.raw.extend_from_slice(text.as_bytes());
                }),
                _ => None,
            },
            // FP32, and what is widened to it.
            _ => scalar.number().and_then(|number| {
                let short = number as f32;
                let fits = short.is_finite() || !number.is_finite();
                fits.then(|| self.raw.extend_from_slice(&short.to_le_bytes()))
            }),
        };
        self.count += usize::from(put.is_some());
        put.is_some()
    }
}

#[derive(Clone, Copy)]
enum Scalar<'a> {
    Truth(bool),
    Whole(i128),
    Real(f64),
    Text(&'a str),
    Nothing,
}

impl Scalar<'_> {
    /// JSON has no word for NaN: what is missing is null. The words are those of protobuf's JSON.
    fn number(self) -> Option<f64> {
        match self {
            Self::Whole(number) => Some(number as f64),
            Self::Real(number) => Some(number),
            Self::Nothing | Self::Text("NaN") => Some(f64::NAN),
            Self::Text("Infinity") => Some(f64::INFINITY),
            Self::Text("-Infinity") => Some(f64::NEG_INFINITY),
            Self::Truth(_) | Self::Text(_) => None,
        }
    }
}

struct Filling<'a, 'b>(&'a mut Elements<'b>);

impl Filling<'_, '_> {
    fn put<E: Error>(self, scalar: Scalar<'_>, shown: &dyn fmt::Display) -> Result<(), E> {
        let datatype = self.0.datatype;
        if self.0.put(scalar) {
            Ok(())
        } else {
            Err(E::custom(format!("{shown} is no {datatype}")))
        }
    }
}

impl<'de> DeserializeSeed<'de> for Filling<'_, '_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<(), D::Error> {
        json.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Filling<'_, '_> {
    type Value = ();

    fn expecting(&self, to: &mut Formatter<'_>) -> fmt::Result {
        write!(to, "{} or a list of it", self.0.datatype)
    }

    fn visit_bool<E: Error>(self, truth: bool) -> Result<(), E> {
        self.put(Scalar::Truth(truth), &truth)
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<(), E> {
        self.put(Scalar::Whole(number.into()), &number)
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<(), E> {
        self.put(Scalar::Whole(number.into()), &number)
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<(), E> {
        self.put(Scalar::Real(number), &number)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<(), E> {
        self.put(Scalar::Text(text), &format!("{text:?}"))
    }

    fn visit_unit<E: Error>(self) -> Result<(), E> {
        self.put(Scalar::Nothing, &"null")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut all: A) -> Result<(), A::Error> {
        while all.next_element_seed(Filling(&mut *self.0))?.is_some() {}
        Ok(())
    }
}

/// The raw form as a flat list. The error is one line.
pub(super) fn to_json(datatype: &str, raw: &[u8]) -> Result<Box<RawValue>, String> {
    match datatype {
        "BOOL" => list(raw, |[byte]: [u8; 1]| byte != 0),
        "INT8" => list(raw, i8::from_le_bytes),
        "INT16" => list(raw, i16::from_le_bytes),
        "INT32" => list(raw, i32::from_le_bytes),
        "INT64" => list(raw, i64::from_le_bytes),
        "UINT8" => list(raw, u8::from_le_bytes),
        "UINT16" => list(raw, u16::from_le_bytes),
        "UINT32" => list(raw, u32::from_le_bytes),
        "UINT64" => list(raw, u64::from_le_bytes),
        "FP32" => list(raw, |bytes: [u8; 4]| Real(f32::from_le_bytes(bytes))),
        "FP64" => list(raw, |bytes: [u8; 8]| Real(f64::from_le_bytes(bytes))),
        "BYTES" => json(&texts(raw)?),
        _ => Err(format!("{datatype} has no form in JSON: ask with binary_data")),
    }
}

/// An infinity is written as a word: serde would make it null, which stands for NaN.
struct Real<T>(T);

impl<T: Serialize + Copy + Into<f64>> Serialize for Real<T> {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let number: f64 = self.0.into();
        if number.is_infinite() {
            to.serialize_str(if number > 0.0 { "Infinity" } else { "-Infinity" })
        } else {
            self.0.serialize(to)
        }
    }
}

fn list<T: Serialize, const N: usize>(
    raw: &[u8],
    read: impl Fn([u8; N]) -> T,
) -> Result<Box<RawValue>, String> {
    json(&raw.as_chunks::<N>().0.iter().map(|each| read(*each)).collect::<Vec<T>>())
}

fn json<T: Serialize>(all: &[T]) -> Result<Box<RawValue>, String> {
    to_raw_value(all).map_err(|error| error.to_string())
}

fn texts(mut raw: &[u8]) -> Result<Vec<&str>, String> {
    let mut all = Vec::new();
    while let Some((length, rest)) = raw.split_first_chunk::<4>() {
        let length = u32::from_le_bytes(*length) as usize;
        let (text, rest) = rest.split_at_checked(length).ok_or("a text is cut off")?;
        let text = std::str::from_utf8(text);
        all.push(text.map_err(|_| "it holds bytes that are no text: ask with binary_data")?);
        raw = rest;
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn there_and_back(datatype: &str, json: &str) -> String {
        let elements = Elements::read(datatype, json).unwrap();
        to_json(datatype, &elements.raw).unwrap().get().to_owned()
    }

    #[test]
    fn every_datatype_goes_there_and_back() {
        for (datatype, json) in [
            ("BOOL", "[true,false]"),
            ("INT8", "[-128,127]"),
            ("INT16", "[-32768]"),
            ("INT32", "[-2147483648]"),
            ("INT64", "[-9223372036854775808,9007199254740993]"),
            ("UINT8", "[255]"),
            ("UINT16", "[65535]"),
            ("UINT32", "[4294967295]"),
            ("UINT64", "[18446744073709551615]"),
            ("FP32", "[0.1,null,3.4028235e+38]"),
            ("FP32", r#"["Infinity","-Infinity"]"#),
            ("FP64", "[0.1,1e+300]"),
            ("BYTES", r#"["王","","a\"b"]"#),
        ] {
            assert_eq!(there_and_back(datatype, json), json, "{datatype}");
        }
        assert_eq!(there_and_back("INT64", "[[1,2],[3,4]]"), "[1,2,3,4]");
        assert_eq!(Elements::read("FP32", "[[1,2],[3,4]]").unwrap().count, 4);
    }

    #[test]
    fn what_does_not_fit_is_named_by_its_place() {
        let said = |datatype, json| Elements::read(datatype, json).unwrap_err();
        assert_eq!(said("UINT8", "[1, 256]"), "element 1: 256 is no UINT8");
        assert_eq!(said("FP32", "[[1], [\"x\"]]"), "element 1: \"x\" is no FP32");
        assert_eq!(
            said("FP32", "[1e39]"),
            "element 0: 1000000000000000000000000000000000000000 is no FP32"
        );
        assert_eq!(said("INT64", "[1.5]"), "element 0: 1.5 is no INT64");
        assert_eq!(said("BYTES", "[7]"), "element 0: 7 is no BYTES");
        assert!(said("INT64", "{\"a\": 1}").contains("INT64 or a list of it"));
        assert!(to_json("BYTES", &[1, 0, 0, 0, 0xff]).unwrap_err().contains("binary_data"));
    }
}
