//! Writes nested rows as a record batch message of Arrow's IPC format.
//!
//! A portrait has some 250 columns of a few values each. Building an array for each and handing it to Arrow's writer
//! costs many times what the values do.

use std::borrow::Cow;

use arrow::datatypes::{DataType, Fields};
use arrow::ipc::writer::EncodedData;
use arrow::ipc::{self, FieldNode, MessageHeader, MetadataVersion};
use flatbuffers::FlatBufferBuilder;
use schema::table::Cell;

use crate::Error;

/// The least that the format allows. The usual 64 bytes would swell hundreds of short buffers.
const ALIGNMENT: usize = 8;

pub(super) enum Value<'a> {
    Null,
    Bool(bool),
    /// A whole number or a time.
    Int(i64),
    Real(f64),
    Date(i32),
    Text(Cow<'a, str>),
    /// The items of a list, or the fields of a struct.
    Many(Vec<Self>),
}

impl Value<'_> {
    pub(super) fn many(values: impl IntoIterator<Item = impl Into<Self>>) -> Self {
        Self::Many(values.into_iter().map(Into::into).collect())
    }

    fn children(&self) -> &[Self] {
        if let Self::Many(all) = self { all } else { &[] }
    }
}

impl<'a> From<&'a String> for Value<'a> {
    fn from(text: &'a String) -> Self {
        Self::Text(text.into())
    }
}

impl From<i64> for Value<'_> {
    fn from(number: i64) -> Self {
        Self::Int(number)
    }
}

impl From<f64> for Value<'_> {
    fn from(number: f64) -> Self {
        Self::Real(number)
    }
}

impl<T: Into<Self>> From<Option<T>> for Value<'_> {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Null, Into::into)
    }
}

impl<'a> From<&'a Cell> for Value<'a> {
    fn from(cell: &'a Cell) -> Self {
        match cell {
            Cell::Null => Self::Null,
            Cell::Bool(value) => Self::Bool(*value),
            Cell::Int(value) | Cell::Time(value) => Self::Int(*value),
            Cell::Real(value) => Self::Real(*value),
            Cell::Date(day) => Self::Date(*day),
            Cell::Text(text) => text.into(),
            Cell::Texts(all) => Self::many(all),
            Cell::Ints(all) => Self::many(all.iter().copied()),
            Cell::Reasons(all) => Self::many(all.iter().map(|(feature, value, contribution)| {
                Self::Many(vec![feature.into(), (*value).into(), (*contribution).into()])
            })),
        }
    }
}

struct Writer {
    nodes: Vec<FieldNode>,
    buffers: Vec<ipc::Buffer>,
    body: Vec<u8>,
}

impl Writer {
    /// Ends the buffer that began at `from`.
    fn end_buffer(&mut self, from: usize) {
        self.buffers.push(ipc::Buffer::new(from as i64, (self.body.len() - from) as i64));
        self.body.resize(self.body.len().next_multiple_of(ALIGNMENT), 0);
    }

    fn bits(&mut self, values: &[&Value<'_>], is_set: fn(&Value<'_>) -> bool) {
        let from = self.body.len();
        let byte = |eight: &[&Value<'_>]| {
            eight.iter().rev().fold(0, |byte, value| byte << 1 | u8::from(is_set(value)))
        };
        self.body.extend(values.chunks(8).map(byte));
        self.end_buffer(from);
    }

    fn offsets(&mut self, values: &[&Value<'_>]) {
        let (from, mut end) = (self.body.len(), 0_i32);
        self.body.extend(end.to_le_bytes());
        for value in values {
            let length =
                if let Value::Text(text) = value { text.len() } else { value.children().len() };
            end += length as i32;
            self.body.extend(end.to_le_bytes());
        }
        self.end_buffer(from);
    }

    /// The buffer of numbers or of texts.
    fn data(&mut self, kind: &DataType, values: &[&Value<'_>]) -> Result<(), Error> {
        let from = self.body.len();
        for value in values {
            match (kind, value) {
                (DataType::Utf8, Value::Text(text)) => self.body.extend_from_slice(text.as_bytes()),
                (DataType::Int64 | DataType::Timestamp(..), Value::Int(number)) => {
                    self.body.extend(number.to_le_bytes());
                }
                (DataType::Float64, Value::Real(number)) => self.body.extend(number.to_le_bytes()),
                (DataType::Date32, Value::Date(day)) => self.body.extend(day.to_le_bytes()),
                (_, Value::Null) => {
                    self.body.resize(self.body.len() + kind.primitive_width().unwrap_or(0), 0);
                }
                _ => return Err(misfit(kind)),
            }
        }
        self.end_buffer(from);
        Ok(())
    }

    fn column(&mut self, kind: &DataType, values: &[&Value<'_>]) -> Result<(), Error> {
        let nulls = values.iter().filter(|value| matches!(value, Value::Null)).count();
        self.nodes.push(FieldNode::new(values.len() as i64, nulls as i64));
        self.bits(if nulls == 0 { &[] } else { values }, |value| !matches!(value, Value::Null));
        match kind {
            DataType::Boolean => {
                self.bits(values, |value| matches!(value, Value::Bool(true)));
                Ok(())
            }
            DataType::Struct(fields) => self.fields(fields, values),
            DataType::List(item) => {
                self.offsets(values);
                let items: Vec<_> = values.iter().flat_map(|list| list.children()).collect();
                self.column(item.data_type(), &items)
            }
            DataType::Utf8 => {
                self.offsets(values);
                self.data(kind, values)
            }
            _ => self.data(kind, values),
        }
    }

    fn fields(&mut self, fields: &Fields, rows: &[&Value<'_>]) -> Result<(), Error> {
        let fits =
            |row: &&Value<'_>| matches!(row, Value::Null) || row.children().len() == fields.len();
        if !rows.iter().all(fits) {
            return Err(misfit(&DataType::Struct(fields.clone())));
        }
        let mut values = Vec::with_capacity(rows.len());
        for (at, field) in fields.iter().enumerate() {
            values.clear();
            values.extend(rows.iter().map(|row| row.children().get(at).unwrap_or(&Value::Null)));
            self.column(field.data_type(), &values)?;
        }
        Ok(())
    }
}

fn misfit(kind: &DataType) -> Error {
    Error::Internal(format!("a value of a portrait does not fit its column of {kind}"))
}

/// The message of a batch with these rows.
pub(super) fn encode_rows(fields: &Fields, rows: &[Value<'_>]) -> Result<EncodedData, Error> {
    // Sized for a usual portrait, so that nothing is copied as they grow.
    let mut writer = Writer {
        nodes: Vec::with_capacity(320),
        buffers: Vec::with_capacity(800),
        body: Vec::with_capacity(rows.len() * (8 << 10)),
    };
    writer.fields(fields, &rows.iter().collect::<Vec<_>>())?;
    let Writer { nodes, buffers, body } = writer;
    let room = size_of_val(nodes.as_slice()) + size_of_val(buffers.as_slice()) + 256;
    let mut header = FlatBufferBuilder::with_capacity(room);
    let batch = ipc::RecordBatchArgs {
        length: rows.len() as i64,
        nodes: Some(header.create_vector(&nodes)),
        buffers: Some(header.create_vector(&buffers)),
        ..ipc::RecordBatchArgs::default()
    };
    let message = ipc::MessageArgs {
        version: MetadataVersion::V5,
        header_type: MessageHeader::RecordBatch,
        header: Some(ipc::RecordBatch::create(&mut header, &batch).as_union_value()),
        bodyLength: body.len() as i64,
        custom_metadata: None,
    };
    let message = ipc::Message::create(&mut header, &message);
    header.finish(message, None);
    Ok(EncodedData { ipc_message: header.finished_data().to_vec(), arrow_data: body })
}
