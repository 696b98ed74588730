//! How quickly people have to respond, and how long they may silence what they work on: what the rule set
//! says of cases.

use serde::{Deserialize, Serialize};

const HOUR_S: u32 = 3_600;

/// Seconds from one step to the next before the alert climbs a level.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Deadlines {
    pub ack_s: u32,
    pub dispatch_s: u32,
    pub arrive_s: u32,
    pub feedback_s: u32,
}

/// How long people may silence what they work on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Maintenance {
    pub silence_max_s: u32,
    /// Kinds of alerts that are silenced for a shorter time only.
    pub hazards: Vec<String>,
    pub hazard_max_s: u32,
    /// Silences with less than this between them are one to that limit.
    pub hazard_pause_s: u32,
}

impl Default for Maintenance {
    fn default() -> Self {
        let hazards = ["smoke", "gas_leak", "carbon_monoxide", "sos", "no_breath"];
        Self {
            silence_max_s: 7 * 24 * HOUR_S,
            hazards: hazards.map(str::to_owned).to_vec(),
            hazard_max_s: 2 * HOUR_S,
            hazard_pause_s: HOUR_S / 4,
        }
    }
}
