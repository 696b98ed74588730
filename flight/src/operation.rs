//! Everything that can be asked of the Flight port, by its name in the table of rights.
//!
//! A handler gets its caller only by naming one of these to `Analyst::caller`, which checks the right.

macro_rules! operations {
    ($($(#[$doc:meta])* $variant:ident $name:literal,)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Operation { $($(#[$doc])* $variant),* }

        impl Operation {
            pub const ALL: &'static [Self] = &[$(Self::$variant),*];

            pub fn name(self) -> &'static str {
                match self { $(Self::$variant => concat!("/arrow.flight.protocol.FlightService/", $name)),* }
            }
        }
    };
}

operations! {
    /// Names and types of tables, and what the server supports.
    Catalog "DoGet catalog",
    /// Session options and transactions.
    Session "DoAction session",
    /// Creating and closing a prepared statement.
    Prepare "DoAction statement",
    /// Parameters, and statements without a result.
    Bind "DoPut statement",
    /// Any statement. One that reads tables also needs [`Self::Query`].
    Statement "DoGet statement",
    Query "DoGet query",
    /// Saved views and reports, and temporary tables.
    Save "DoPut query",
    /// A statement that reads only the list of the lake's files.
    Lake "DoGet lake",
    Portrait "DoGet portrait",
    Online "DoGet online",
    History "DoGet history",
    RulesTrial "DoGet rules_trial",
    Ingest "DoPut ingest",
    IngestEvents "DoPut events",
}
