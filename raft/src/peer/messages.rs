//! The bodies of votes and heartbeats. Their layout is fixed here, whatever openraft's own types become.

use openraft::raft::{
    AppendError, AppendResult, TransferLeaderRequest, TransferLeaderResponse, VoteRequest,
    VoteResponse,
};
use serde::{Deserialize, Serialize};

use crate::types::{LogId, Types, Vote};

#[derive(Debug, Serialize, Deserialize)]
#[serde(bound = "")]
pub(super) enum BallotRequest {
    Vote(Candidacy),
    PreVote(Candidacy),
    Transfer(TransferLeaderRequest<Types>),
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(bound = "")]
pub(super) enum BallotReply {
    Vote(VoteResponse<Types>),
    Transfer(TransferLeaderResponse<Types>),
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Candidacy {
    vote: Vote,
    last_log_id: Option<LogId>,
    is_transfer: bool,
}

impl From<VoteRequest<Types>> for Candidacy {
    fn from(request: VoteRequest<Types>) -> Self {
        let VoteRequest { vote, last_log_id, leadership_transfer_from } = request;
        Self { vote, last_log_id, is_transfer: leadership_transfer_from.is_some() }
    }
}

impl Candidacy {
    /// A transfer sets aside only the lease of the term before it, so a delayed one cannot unseat a later leader.
    pub(super) fn into_request(self, own: Vote) -> VoteRequest<Types> {
        let follows = self.vote.leader_id.term.checked_sub(1) == Some(own.leader_id.term);
        VoteRequest {
            vote: self.vote,
            last_log_id: self.last_log_id,
            leadership_transfer_from: (self.is_transfer && follows).then_some(own),
        }
    }
}

/// The answer to a single append. The sender knows which entries it is about.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum AppendReply {
    Success,
    PartialSuccess(Option<LogId>),
    Conflict,
    HigherVote(Vote),
}

impl From<AppendResult<Types>> for AppendReply {
    fn from(result: AppendResult<Types>) -> Self {
        match result {
            Ok(_) => Self::Success,
            Err(AppendError::Conflict { .. }) => Self::Conflict,
            Err(AppendError::HigherVote(vote)) => Self::HigherVote(vote),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn transfer_in(term: u64) -> Candidacy {
        Candidacy { vote: Vote::new(term, 2), last_log_id: None, is_transfer: true }
    }

    #[test]
    fn a_delayed_transfer_does_not_set_aside_the_lease_of_a_later_leader() {
        let own = Vote::new_committed(7, 1);
        assert_eq!(transfer_in(8).into_request(own).leadership_transfer_from, Some(own));
        assert_eq!(transfer_in(7).into_request(own).leadership_transfer_from, None);
    }

    #[test]
    fn the_layout_is_the_released_one() {
        let ballot = postcard::to_vec(&BallotRequest::Vote(transfer_in(8))).unwrap();
        assert_eq!(ballot, [0, 8, 2, 0, 0, 1]);
        let higher = AppendReply::HigherVote(Vote::new_committed(7, 1));
        assert_eq!(postcard::to_vec(&higher).unwrap(), [3, 7, 1, 1]);
    }
}
