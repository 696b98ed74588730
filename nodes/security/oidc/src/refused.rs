//! Why an ID token is not taken: what came, what was wanted, and what helps.

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refused {
    #[error("this is no ID token: {0}")]
    Form(String),
    #[error("the keys of the provider cannot be read: {0}")]
    Keys(String),
    #[error(
        "the ID token is signed by {0:?}; RS256 and ES256 are taken: set one of them at the provider"
    )]
    Algorithm(String),
    /// Whoever fetches keys does so again, with a pause between two times.
    #[error("the provider's keys have none for {algorithm} with the id {kid:?}: fetch them again")]
    UnknownKey { algorithm: &'static str, kid: String },
    #[error(
        "the signature of the ID token does not fit: it was changed, or somebody else signed it"
    )]
    Signature,
    #[error("{claim} is {got}, wanted {wanted:?}: {help}")]
    Differs { claim: &'static str, got: String, wanted: String, help: &'static str },
    #[error("the ID token has no {claim}: {help}")]
    Missing { claim: String, help: &'static str },
    #[error(
        "the ID token ended {ago_s} s ago: sign in again; if this was at once, compare the clocks"
    )]
    Ended { ago_s: i64 },
    #[error(
        "the ID token holds in {in_s} s only: compare the clocks of the provider and of this node"
    )]
    Early { in_s: i64 },
}
