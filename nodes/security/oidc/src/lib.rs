//! Who somebody is by the word of an identity provider: an ID token of OpenID Connect, held against the provider's
//! keys, and what its groups mean here.
//!
//! The crate fetches nothing and knows no clock. Whoever calls it brings the keys (a JWKS) and the time along.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod claims;
mod groups;
mod keys;
mod refused;
mod signature;
mod token;

pub use claims::{Identity, Provider};
pub use groups::Groups;
pub use keys::Keys;
pub use refused::Refused;
pub use token::verify;
