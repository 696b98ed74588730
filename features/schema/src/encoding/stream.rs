//! Postcard into a writer, for values too large to be copied in memory.

use postcard::SerializerError;
use postcard::ser_flavors::Flavor;
use serde::Serialize;
use std::io::{self, Write};

/// Writes the value, and does not flush.
pub fn write(to: impl Write, value: &(impl Serialize + ?Sized)) -> io::Result<()> {
    postcard::serialize_with_flavor(value, Writer(to)).map_err(|error| match error {
        SerializerError::PushError(error) => error,
        other => io::Error::other(other),
    })
}

struct Writer<W>(W);

impl<W: Write> Flavor for Writer<W> {
    type Output = ();
    type PushError = io::Error;
    type FinalizeError = std::convert::Infallible;

    fn try_push(&mut self, byte: u8) -> io::Result<()> {
        self.0.write_all(&[byte])
    }

    fn try_extend(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.0.write_all(bytes)
    }

    fn finalize(self) -> Result<(), Self::FinalizeError> {
        Ok(())
    }
}
