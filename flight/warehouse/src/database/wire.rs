//! Arrow values and static texts in the messages between a node and its SQL process.

use std::{
    collections::BTreeSet,
    io::{Read, Write},
    sync::Arc,
};

use arrow::{
    array::RecordBatch,
    datatypes::Schema,
    error::ArrowError,
    ipc::{reader::StreamReader, writer::StreamWriter},
};
use bytes::Bytes;
use parking_lot::Mutex;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser};

use super::List;

/// Writes one Arrow IPC stream.
pub(super) fn write(
    to: impl Write,
    schema: &Schema,
    batches: &[RecordBatch],
) -> Result<(), ArrowError> {
    let mut writer = StreamWriter::try_new(to, schema)?;
    batches.iter().try_for_each(|batch| writer.write(batch))?;
    writer.finish()
}

/// Reads one Arrow IPC stream, and nothing behind it.
pub(super) fn read(from: impl Read) -> Result<List, ArrowError> {
    let reader = StreamReader::try_new(from, None)?;
    Ok(List { schema: reader.schema(), batches: reader.collect::<Result<_, _>>()? })
}

/// An Arrow IPC stream in memory.
#[derive(Serialize, Deserialize)]
pub(super) struct Encoded(Bytes);

impl Encoded {
    pub(super) fn new(schema: &Schema, batches: &[RecordBatch]) -> Result<Self, ArrowError> {
        let mut bytes = Vec::new();
        write(&mut bytes, schema, batches).map(|()| Self(bytes.into()))
    }

    pub(super) fn of(batch: &RecordBatch) -> Result<Self, ArrowError> {
        Self::new(batch.schema_ref(), std::slice::from_ref(batch))
    }

    pub(super) fn bytes(&self) -> usize {
        self.0.len()
    }

    pub(super) fn decode(&self) -> Result<List, ArrowError> {
        read(&self.0[..])
    }

    /// The inverse of [`Self::of`].
    pub(super) fn batch(&self) -> Result<RecordBatch, ArrowError> {
        self.decode()?.batches.pop().ok_or_else(|| ArrowError::IpcError("no batch".to_owned()))
    }
}

pub(super) mod schema {
    use super::{Arc, Deserialize, Deserializer, Encoded, Schema, Serialize, Serializer, de, ser};

    pub(crate) fn serialize<S: Serializer>(schema: &Arc<Schema>, to: S) -> Result<S::Ok, S::Error> {
        Encoded::new(schema, &[]).map_err(ser::Error::custom)?.serialize(to)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Arc<Schema>, D::Error> {
        Ok(Encoded::deserialize(from)?.decode().map_err(de::Error::custom)?.schema)
    }
}

pub(super) mod data_type {
    use super::{Deserialize, Deserializer, Serializer, de};
    use arrow::datatypes::DataType;

    pub(crate) fn serialize<S: Serializer>(kind: &DataType, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_str(&kind.to_string())
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<DataType, D::Error> {
        String::deserialize(from)?.parse().map_err(de::Error::custom)
    }
}

pub(super) mod data_types {
    use super::{Arc, Deserializer, Schema, Serializer, schema};
    use arrow::datatypes::{DataType, Field};

    pub(crate) fn serialize<S: Serializer>(kinds: &[DataType], to: S) -> Result<S::Ok, S::Error> {
        let fields: Vec<_> = kinds.iter().map(|kind| Field::new("", kind.clone(), true)).collect();
        schema::serialize(&Arc::new(Schema::new(fields)), to)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        from: D,
    ) -> Result<Vec<DataType>, D::Error> {
        Ok(schema::deserialize(from)?.fields().iter().map(|it| it.data_type().clone()).collect())
    }
}

/// A string literal of this program, never a user's text. Read it with [`constant`].
pub(super) type Constant = &'static str;

pub(super) fn constant<'de, D: Deserializer<'de>>(from: D) -> Result<Constant, D::Error> {
    static INTERNED: Mutex<BTreeSet<Constant>> = Mutex::new(BTreeSet::new());
    let (text, mut interned) = (String::deserialize(from)?, INTERNED.lock());
    let constant = interned.get(text.as_str()).copied().unwrap_or_else(|| text.leak());
    interned.insert(constant);
    Ok(constant)
}

#[cfg(test)]
mod tests {
    use arrow::datatypes::DataType;

    use crate::{Settings, WAREHOUSE_FILE, Warehouse};

    #[test]
    fn the_type_of_every_column_is_read_back_from_its_text() {
        let folder = tempfile::tempdir().unwrap();
        let warehouse = Warehouse::open(&folder.path().join(WAREHOUSE_FILE), Settings::default());
        for relation in warehouse.unwrap().relations() {
            for kind in relation.schema.fields().iter().map(|field| field.data_type()) {
                assert_eq!(&kind.to_string().parse::<DataType>().unwrap(), kind);
            }
        }
    }
}
