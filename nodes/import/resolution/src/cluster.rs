//! What an import reads from the cluster.

use schema::identity::{Document, Identity};
use schema::site::Site;
use schema::table::Cell;

/// The cluster's data before the import.
pub trait Cluster {
    /// Visits every row of a register.
    fn scan(&self, table: &str, visit: &mut dyn FnMut(Vec<Cell>));

    /// A row of a register whose key is one text.
    fn row(&self, table: &str, key: &str) -> Option<Vec<Cell>>;

    /// Counted from 1970.
    fn local_day(&self) -> i64;

    fn site(&self) -> &Site;

    /// The id and the name of each policy.
    fn policies(&self) -> &[(String, String)];

    /// A key made of the prefix and a keyed hash of the text. It never changes.
    fn pseudonym(&self, prefix: &str, text: &str) -> String;

    /// The key that a new person with this document gets.
    fn key_of(&self, document: &Document) -> String;

    fn identity(&self, key: &str) -> Option<Identity>;

    /// The number by which identities name this import as their source.
    fn import_number(&self) -> u64;

    /// Whether a resident's value of this column came from an earlier list of the plan.
    fn is_from_plan(&self, resident: &str, column: &str, plan: &str) -> bool;

    /// The day of the newest roster that has this person, counted from 1970.
    fn roster_day(&self, key: &str) -> Option<i64>;

    /// A text of a row, if a roster gave it.
    fn roster_text(&self, table: &str, key: &str, column: &str) -> Option<&str>;

    /// The dwellings that a resident has left by a move that staff recorded after this plan last gave their home.
    fn former_homes(&self, resident: &str, plan: &str) -> Vec<String>;

    /// The dwelling and the wearer that this plan gave a device before staff last recorded either. If the plan has
    /// never had the device, those of other lists count, unless `own_only`. A missing wearer is empty.
    fn before_handover(&self, device: &str, plan: &str, own_only: bool) -> Vec<[String; 2]>;

    /// The key that remains after all merges, if this person was merged into another.
    fn merged_into(&self, key: &str) -> Option<String>;

    fn is_erased(&self, key: &str) -> bool;
    /// Whether the person's identifiers are destroyed. Unless they are erased, their rows go on.
    fn is_forgotten(&self, key: &str) -> bool;
    /// Whether such a person had this name and birthday or, without a birthday, this name and telephone; or this
    /// name in a place: a dwelling, or for a contact the resident.
    fn resembles_erased(&self, identity: &Identity, place: &str) -> bool;

    /// The answer to the [`crate::Review`] with this id.
    fn decision(&self, review: &str) -> Option<Decision>;
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    /// The row describes the person with this key.
    Same(String),
    /// The row describes none of the candidates. A list that adds no people then rejects it.
    Different,
}
