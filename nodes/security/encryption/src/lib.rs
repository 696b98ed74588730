//! Files and frames that nobody reads without the cluster's key.
//!
//! A frame is one record of a log. A file is read and continued in pieces. Each opening for writing
//! derives a key of its own from the cluster's data key and a random salt, so that what is cut off and
//! written again never meets the same key and nonce twice.

mod disk;
mod error;
mod file;
mod frame;
mod keyring;
mod private;

pub use disk::{DiskEncryption, disk_encryption};
pub use error::Error;
pub use file::{Growing, Reader, Writer, is_sealed, key_of};
pub use frame::{FRAME_OVERHEAD_BYTES, FrameKey, FrameSealer, frame_key};
pub use keyring::{KEY_BYTES, Keyring};
pub use private::{Closed, close_to_others, private_file, private_folder};
