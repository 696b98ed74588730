//! Whether a node should get work.

use crate::Inference;
use replica::Writable;

/// Applied entries that a ready node may be behind what it knows is committed.
const LAG_MAX: u64 = 1_000;

impl Inference {
    /// Why this node should get no work, if it should not.
    pub fn readiness(&self) -> Result<(), String> {
        match self.replica.writable() {
            Writable::All => self.has_caught_up().and_then(|()| self.has_loaded_models()),
            Writable::Hazards(why) | Writable::Nothing(why) => Err(why),
        }
    }

    /// The same for whoever routes alarms and people on duty: these need no model, and may use the disk reserve.
    pub fn readiness_for_hazards(&self) -> Result<(), String> {
        match self.replica.writable() {
            Writable::All | Writable::Hazards(_) => self.has_caught_up(),
            Writable::Nothing(why) => Err(why),
        }
    }

    fn has_caught_up(&self) -> Result<(), String> {
        let status = self.replica.raft().status();
        // A new node knows its leader before it has the accounts.
        if status.applied == 0 || status.members.iter().all(|member| member.id != status.node_id) {
            return Err("this node has not received the cluster's data yet".to_owned());
        }
        let behind = status.committed.saturating_sub(status.applied);
        if behind > LAG_MAX {
            return Err(format!("{behind} committed entries are not applied yet"));
        }
        self.replica.awaited_agreement().map_or(Ok(()), Err)
    }

    fn has_loaded_models(&self) -> Result<(), String> {
        self.serving.models.runtime().map_err(|error| error.to_string())?;
        let state = self.replica.machine().read();
        if crate::safety::are_awaited(self, &state) {
            return Err("this new cluster is still activating its safety models".to_owned());
        }
        let active = state
            .scoring()
            .registry
            .names()
            .filter_map(|name| Some((name, state.scoring().registry.active(name)?)));
        for (name, version) in active {
            if !self.serving.models.is_loaded(name, &version.version) {
                let why = self.serving.models.failure(name, &version.version).unwrap_or_default();
                return Err(format!("model {name} {} is not in memory: {why}", version.version));
            }
        }
        Ok(())
    }
}
