//! Converts the elements of tensors between numeric types.

use crate::{Data, Datatype};

impl Data {
    /// Nothing where a value does not fit the type.
    pub fn from_f64(datatype: Datatype, values: Vec<f64>) -> Option<Self> {
        fn whole<T: TryFrom<i64>>(values: &[f64]) -> Option<Vec<T>> {
            values
                .iter()
                .map(|it| T::try_from(*it as i64).ok().filter(|_| it.fract() == 0.0))
                .collect()
        }
        Some(match datatype {
            Datatype::Fp64 => Self::Fp64(values),
            Datatype::Fp32 => Self::Fp32(values.into_iter().map(|value| value as f32).collect()),
            Datatype::Bool => {
                Self::Bool(whole::<u8>(&values)?.into_iter().map(|it| it != 0).collect())
            }
            Datatype::Int8 => Self::Int8(whole(&values)?),
            Datatype::Int16 => Self::Int16(whole(&values)?),
            Datatype::Int32 => Self::Int32(whole(&values)?),
            Datatype::Int64 => Self::Int64(whole(&values)?),
            Datatype::Uint8 => Self::Uint8(whole(&values)?),
            Datatype::Uint16 => Self::Uint16(whole(&values)?),
            Datatype::Uint32 => Self::Uint32(whole(&values)?),
            Datatype::Uint64 => Self::Uint64(whole(&values)?),
            Datatype::Bytes => return None,
        })
    }

    /// `None` for texts.
    pub(crate) fn to_f64(&self) -> Option<Vec<f64>> {
        fn widen<T: Copy + Into<f64>>(all: &[T]) -> Vec<f64> {
            all.iter().map(|it| (*it).into()).collect()
        }
        Some(match self {
            Self::Bool(all) => widen(all),
            Self::Int8(all) => widen(all),
            Self::Int16(all) => widen(all),
            Self::Int32(all) => widen(all),
            Self::Uint8(all) => widen(all),
            Self::Uint16(all) => widen(all),
            Self::Uint32(all) => widen(all),
            Self::Fp32(all) => widen(all),
            Self::Fp64(all) => widen(all),
            Self::Int64(all) => all.iter().map(|it| *it as f64).collect(),
            Self::Uint64(all) => all.iter().map(|it| *it as f64).collect(),
            Self::Bytes(_) => return None,
        })
    }
}
