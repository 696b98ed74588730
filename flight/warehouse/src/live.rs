//! What the running node lends to SQL: its resident state, its write path and its doors.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use features::FeatureView;
use schema::table::{Cell, Table};
use tonic::{Extensions, Status};

use crate::{Error, Names, Online, Portrait, Predictor, RegisterRows, Seen, Visitor};

/// The node, as the analysts' server sees it.
#[macros::boxed]
pub trait Live: Send + Sync + 'static {
    /// The log index that the resident state has applied.
    fn log_index(&self) -> u64;

    /// Everything about one resident, from memory.
    fn portrait(&self, resident_key: &str) -> Option<Portrait>;

    /// The row of a register by its key, if there is one, and the recorded index at which that holds. Nothing while
    /// a change of the registers waits to be recorded.
    fn recorded_row(&self, _table: &Table, _key: &str) -> Option<(Option<Vec<Cell>>, u64)> {
        None
    }

    /// The same for all rows of a register.
    fn recorded_rows(&self, _table: &'static Table) -> Option<(Box<dyn RegisterRows>, u64)> {
        None
    }

    /// The district's holidays (false) and worked weekend days (true), by days since 1970.
    fn special_days(&self) -> BTreeMap<i32, bool> {
        BTreeMap::new()
    }

    /// Who knows the analyses, and the views that analysts keep.
    fn names(&self) -> Option<&dyn Names> {
        None
    }

    /// The next rows of `feature_current`, and the scan that goes on behind them, if there may be more.
    fn feature_page(&self, scan: FeatureScan) -> (Vec<FeatureRow>, Option<FeatureScan>);

    /// What the model that reads a view gets for expired values. Without one, it is what a new model would get.
    fn expiry(&self, view: &FeatureView) -> crate::Expiry {
        vec![Some(i64::MAX); view.features().len()]
    }

    /// A feature view that is in force.
    fn feature_view(&self, name: &str) -> Result<Arc<FeatureView>, Error> {
        Err(Error::UnknownView(format!("there is no view {name:?}")))
    }

    /// A model, `name` or `name@version`, with the rights of the present caller.
    fn predictor(&self, model: &str, _live: Option<bool>) -> Result<Box<dyn Predictor>, Error> {
        Err(Error::NotFound(format!("there is no model {model:?}")))
    }

    /// Every online value of a view, or of all views where it is empty, as of one log index. Writing
    /// goes on meanwhile.
    fn online(&self, _view: &str) -> Result<Online, Error> {
        Err(Error::Unavailable("this node has no online values".to_owned()))
    }

    fn nodes(&self) -> Vec<NodeRow>;

    /// How far each model version has moved from what it was made on.
    fn model_drift(&self) -> Vec<DriftRow> {
        Vec::new()
    }

    /// Scores and outcomes of each model version by group.
    fn model_groups(&self) -> Vec<GroupRow> {
        Vec::new()
    }

    /// How well each model version's scores came true.
    fn model_calibration(&self) -> Vec<CalibrationRow> {
        Vec::new()
    }

    /// How far each department's feed has come.
    fn feeds(&self) -> Vec<FeedRow> {
        Vec::new()
    }

    /// Replicates rows of a reference table, upserting by key; gives the index they are at. They are checked, fit one
    /// entry of the log, and are as [`schema::table::encode_row`] makes them. `columns` has a bit for each column
    /// that was sent.
    async fn ingest(
        &self,
        table: &'static Table,
        columns: u64,
        rows: Vec<Vec<u8>>,
    ) -> Result<u64, Status>;

    /// Replicates rows of a declared table, as a feed does. Each has a cell for each of `columns`.
    async fn ingest_own(
        &self,
        _table: &str,
        _columns: &[String],
        _rows: Vec<Vec<Cell>>,
    ) -> Result<Ingested, Status> {
        Err(Status::unimplemented("this node has no feeds"))
    }

    /// Whether the events of a kind carry a text; `None` for a kind that this node does not know.
    fn is_category(&self, _kind: &str) -> Option<bool> {
        Some(false)
    }

    /// Checks and replicates events, as every other way in does.
    async fn ingest_events(&self, _events: Vec<schema::Event>) -> Result<Ingested, Status> {
        Err(Status::unimplemented("this node takes no events"))
    }

    /// Replicates only the alarms among events whose load is refused, and counts them.
    async fn ingest_alarms(&self, _events: Vec<schema::Event>) -> Result<u32, Status> {
        Ok(0)
    }

    /// Returns once the warehouse has recorded `index`, or [`Error::Late`] after `timeout`.
    async fn wait_recorded(&self, index: u64, timeout: Duration) -> Result<(), Error>;

    /// The index that an answer of this freshness has to hold; the level in the words of
    /// [`crate::READ_HEADER`].
    async fn read_index(&self, level: &str) -> Result<u64, Error>;

    /// Refuses a log index from a history that a restore has left behind.
    async fn check_position(&self, _index: u64, _history: Option<&str>) -> Result<(), Error> {
        Ok(())
    }

    /// Gives a bearer token for a name and a password. The request's extensions describe its connection.
    async fn sign_in(
        &self,
        user: &str,
        password: &str,
        connection: &Extensions,
    ) -> Result<String, Error>;

    /// Who a bearer token belongs to, and what they may see; `None` is a caller without one. It is asked at
    /// every call, so a token that was taken back ends with the next one.
    fn who(&self, token: Option<&str>) -> Result<Visitor, Error>;

    /// Refuses a caller who lacks the right to an operation, named as in the table of rights.
    fn authorize(&self, who: &Visitor, operation: &str) -> Result<(), Error>;

    /// Whether a resident's data may be stored, but not used.
    fn is_restricted(&self, _resident_key: &str) -> bool {
        false
    }

    /// Runs alert rules on recorded events. The request is the JSON of the ticket `rules_trial:`. Gives each
    /// alert as JSON, behind the number of the rule set that raised it.
    async fn try_rules(&self, _request: &str) -> Result<Vec<(u32, String)>, Error> {
        Err(Error::Unavailable("this node has no alert rules".to_owned()))
    }

    /// A portrait that the caller may open without SQL, by their role or by emergency access. It is in the audit log
    /// when this returns. Without one, the caller's [`crate::Sight`] decides.
    async fn open_portrait(&self, _resident_key: &str) -> Result<Option<Portrait>, Error> {
        Ok(None)
    }

    /// Whether it is written down who saw whom.
    fn notes_sights(&self) -> bool {
        false
    }

    /// The same node, knowing who calls also after the call has returned, while its rows flow. A node that knows its
    /// callers by their tasks has to give one.
    fn for_this_call(&self) -> Option<Arc<dyn Live>> {
        None
    }

    /// Writes down what somebody is about to see. No row of it leaves before this has returned, and none at all
    /// after an error. Only called where [`Self::notes_sights`] says so.
    async fn note_seen(&self, _seen: Seen) -> Result<(), Error> {
        Ok(())
    }
}

/// What became of one portion of a load.
#[derive(Clone, Debug, Default)]
pub struct Ingested {
    pub log_index: u64,
    /// The position and the reason of each that was not taken.
    pub rejected: Vec<(usize, String)>,
}

/// Which rows of `feature_current` a statement needs, and how far they have been read.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(default)]
pub struct FeatureScan {
    /// `None` stands for all.
    pub views: Option<Vec<String>>,
    /// Each once. `None` stands for all.
    pub keys: Option<Vec<String>>,
    /// The view that is being read. They are read in the order of their names.
    pub view: String,
    pub position: FeaturePosition,
}

/// Where the next page of a view's entities begins.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum FeaturePosition {
    #[default]
    Start,
    /// After this key of the entities' register.
    Register(String),
    /// After this key of the claims, which count as applications.
    Claims(String),
    /// At this slot of the feature store, for entities that no register has.
    Slot(usize),
    /// After this stored key of a declared table.
    Declared(Vec<u8>),
    /// At this one of the wanted keys.
    Wanted(usize),
}

/// One row of `feature_current`. The repeated words are shared, since there are millions of rows.
#[derive(Clone, Debug, PartialEq)]
pub struct FeatureRow {
    pub entity_kind: Arc<str>,
    pub entity_key: Arc<str>,
    pub view: Arc<str>,
    pub feature: Arc<str>,
    pub value: Option<f64>,
    /// Of a text feature, whose `value` is its length.
    pub text: Option<Box<str>>,
    pub event_time_us: Option<i64>,
    pub status: Arc<str>,
    /// The log's time: what was received until then is in the value.
    pub known_us: i64,
    pub log_index: u64,
}

/// One row of `node_status`. What a node does not know about another one is `None`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NodeRow {
    pub id: u64,
    pub group: String,
    pub role: String,
    pub state: String,
    pub term: Option<u64>,
    pub committed_index: Option<u64>,
    pub applied_index: Option<u64>,
    pub recorded_index: Option<u64>,
    pub grpc: String,
    pub flight: String,
    pub raft: String,
    pub http: String,
    pub version: String,
    pub started_us: Option<i64>,
}

/// One row of `model_drift`: the score, as feature `score`, or one feature of a version.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DriftRow {
    pub model: String,
    pub version: String,
    pub feature: String,
    /// The newest scores, which the figures are of.
    pub scores: u64,
    pub scores_total: u64,
    pub psi: Option<f64>,
    pub ks: Option<f64>,
    /// Of the score.
    pub mean: Option<f64>,
    pub missing_rate: Option<f64>,
    pub stale_rate: Option<f64>,
    pub reference: String,
    pub reference_rows: u64,
    pub counted_us: i64,
}

/// One row of `model_groups`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct GroupRow {
    pub model: String,
    pub version: String,
    pub column: String,
    pub value: String,
    pub scores: u64,
    pub score_mean: Option<f64>,
    pub selected: u64,
    pub selected_rate: Option<f64>,
    pub outcomes: u64,
    pub positives: u64,
    pub outcome_rate: Option<f64>,
}

/// One row of `model_calibration`: a tenth of the scores from 0 to 1.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CalibrationRow {
    pub model: String,
    pub version: String,
    pub score_from: f64,
    pub score_to: f64,
    pub outcomes: u64,
    pub score_mean: Option<f64>,
    pub outcome_rate: Option<f64>,
    /// Of the whole version.
    pub brier: Option<f64>,
    pub ece: Option<f64>,
    pub outcomes_total: u64,
}

/// One row of `feed_status`. A feed without rows has no times.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct FeedRow {
    pub feed: String,
    pub department: String,
    pub table: String,
    pub version: u64,
    /// Those that were taken: applied, superseded and duplicates together.
    pub rows: u64,
    pub applied: u64,
    pub superseded: u64,
    pub duplicates: u64,
    pub late: u64,
    pub rejected: u64,
    /// Of the applied: took back what the feed had said.
    pub withdrawn: u64,
    /// Numbers of the feed that have not come.
    pub missing: u64,
    pub last_event_us: Option<i64>,
    pub watermark_us: Option<i64>,
    pub received_us: Option<i64>,
    pub lag_s: Option<f64>,
    pub stale: bool,
}
