//! Subsidies over gRPC: policies, who is entitled, applications, payouts and meals.

mod bank_file;
mod batch_review;
mod bulk;
mod claims;
mod decisions;
mod dossiers;
mod examples;
mod fast_track;
mod letters;
mod meals;
mod papers;
mod payouts;
mod policies;
mod queue;
mod recipients;
mod settings;
mod terms;
mod trial;

use crate::doors::Doors;
use inference::asked_about::asked_about;
use inference::caller::current;
use inference::enforcement::require_column;
use inference::reading::reach;
use proto::hearth::subsidies_server::Subsidies;
use proto::hearth::{BatchReview, ReviewBatchRequest};
use proto::hearth::{
    ChangePolicyRequest, ChangeSettingRequest, CheckDecisionRequest, CountTakeUpRequest,
    DecideMealRequest, DecisionCheck, DistrictSettings, FilePart, GetPaperRequest,
    GetSettingsRequest, ListBatchesRequest, ListBatchesResponse, ListClaimsRequest,
    ListClaimsResponse, ListExamplesRequest, ListExamplesResponse, ListPoliciesRequest,
    ListPoliciesResponse, MatchRequest, MatchResponse, MealDecision, Paper, PolicyText,
    PrintLettersRequest, PushPolicyRequest, ReadBatchFileRequest, StepClaimRequest,
    StepPayoutRequest, StepPayoutResponse, SubsidyClaim, TakeUpCounts, TryPolicyRequest,
    TryPolicyResponse,
};
use proto::hearth::{
    ClaimDetails, GetClaimRequest, GetPostingRequest, GrantManyRequest, GrantManyResponse, Posting,
    ReadDocumentRequest,
};
use raft::ReadLevel;
use schema::EntityKind;
use std::pin::Pin;
use std::sync::Arc;
use tokio_stream::Stream;
use tonic::{Request, Response, Status};

const STREET_DIGITS: usize = 9;

type Answer<T> = Result<Response<T>, Status>;
type Parts<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

#[derive(Clone, Debug)]
pub(crate) struct SubsidiesService {
    doors: Arc<Doors>,
}

impl SubsidiesService {
    pub(crate) fn new(doors: Arc<Doors>) -> Self {
        Self { doors }
    }

    /// Waits until this node holds what a read of this freshness has to see.
    async fn reach<T>(&self, request: Request<T>) -> Result<T, Status> {
        reach(&self.doors.replica, request.metadata(), ReadLevel::Linearizable).await?;
        Ok(request.into_inner())
    }

    /// Checks and audits the residents of a response that does not name them in a field.
    async fn report(&self, call: (&str, &str), people: Vec<String>) -> Result<(), Status> {
        let entities: Vec<_> = people.into_iter().map(|key| (EntityKind::Resident, key)).collect();
        asked_about(&self.doors.inference, call, entities).await
    }
}

fn unexpected() -> Status {
    Status::internal("the log answered something else")
}

#[macros::boxed]
impl Subsidies for SubsidiesService {
    type PrintLettersStream = Parts<FilePart>;
    type ReadDocumentStream = Parts<FilePart>;
    type TryPolicyStream = Parts<TryPolicyResponse>;
    type ReviewBatchStream = Parts<BatchReview>;
    type ReadBatchFileStream = Parts<FilePart>;

    async fn push_policy(&self, request: Request<PushPolicyRequest>) -> Answer<PolicyText> {
        policies::push(&self.doors, request.into_inner()).await.map(Response::new)
    }

    async fn change_policy(&self, request: Request<ChangePolicyRequest>) -> Answer<PolicyText> {
        let request = self.reach(request).await?;
        policies::change(&self.doors, request).await.map(Response::new)
    }

    async fn list_policies(
        &self,
        request: Request<ListPoliciesRequest>,
    ) -> Answer<ListPoliciesResponse> {
        let request = self.reach(request).await?;
        policies::list(&self.doors, &request).map(Response::new)
    }

    async fn try_policy(
        &self,
        request: Request<TryPolicyRequest>,
    ) -> Answer<Parts<TryPolicyResponse>> {
        let request = self.reach(request).await?;
        trial::start(&self.doors, &request).await.map(Response::new)
    }

    async fn r#match(&self, request: Request<MatchRequest>) -> Answer<MatchResponse> {
        let request = self.reach(request).await?;
        policies::matches(&self.doors, &request).await.map(Response::new)
    }

    async fn step_claim(&self, request: Request<StepClaimRequest>) -> Answer<SubsidyClaim> {
        claims::step(&self.doors, request.into_inner()).await.map(Response::new)
    }

    async fn list_claims(&self, request: Request<ListClaimsRequest>) -> Answer<ListClaimsResponse> {
        let request = self.reach(request).await?;
        claims::list(&self.doors, &request).map(Response::new)
    }

    async fn get_claim(&self, request: Request<GetClaimRequest>) -> Answer<ClaimDetails> {
        let request = self.reach(request).await?;
        dossiers::details(&self.doors.replica.machine().read(), &request.claim_id)
            .map(Response::new)
    }

    async fn read_document(
        &self,
        request: Request<ReadDocumentRequest>,
    ) -> Answer<Parts<FilePart>> {
        let request = self.reach(request).await?;
        require_column("a document", ("benefit_claim", "facts"))?;
        let (file, people) = dossiers::read(&self.doors, &request).await?;
        self.report(("export", &request.claim_id), people).await?;
        Ok(Response::new(file))
    }

    async fn get_posting(&self, request: Request<GetPostingRequest>) -> Answer<Posting> {
        let request = self.reach(request).await?;
        let (posting, people) = dossiers::posting(&self.doors, &request)?;
        self.report(("subsidies", "posting"), people).await?;
        Ok(Response::new(posting))
    }

    async fn grant_many(&self, request: Request<GrantManyRequest>) -> Answer<GrantManyResponse> {
        let request = self.reach(request).await?;
        let page = bulk::select(&self.doors, &request).await?;
        self.report(("subsidies", &request.policy_id), page.residents()).await?;
        bulk::grant(&self.doors, page, request.dry_run).await.map(Response::new)
    }

    async fn get_paper(&self, request: Request<GetPaperRequest>) -> Answer<Paper> {
        let request = self.reach(request).await?;
        require_column("a letter or statement", ("benefit_decision", "amount_fen"))?;
        let (paper, people) = papers::write(&self.doors, request).await?;
        self.report(("subsidies", "paper"), people).await?;
        Ok(Response::new(paper))
    }

    async fn print_letters(
        &self,
        request: Request<PrintLettersRequest>,
    ) -> Answer<Parts<FilePart>> {
        let request = self.reach(request).await?;
        require_column("a letter", ("benefit_decision", "amount_fen"))?;
        let (file, people) = letters::print(&self.doors, &request).await?;
        self.report(("export", "letters"), people).await?;
        Ok(Response::new(file))
    }

    async fn check_decision(
        &self,
        request: Request<CheckDecisionRequest>,
    ) -> Answer<DecisionCheck> {
        let request = self.reach(request).await?;
        let (check, resident) = decisions::check(&self.doors, &request.decision_id).await?;
        self.report(("subsidies", &request.decision_id), vec![resident]).await?;
        Ok(Response::new(check))
    }

    async fn count_take_up(&self, request: Request<CountTakeUpRequest>) -> Answer<TakeUpCounts> {
        let request = self.reach(request).await?;
        let caller = current();
        if caller
            .area
            .prefixes()
            .is_some_and(|own| own.iter().all(|code| code.len() > STREET_DIGITS))
        {
            let (name, area) = (&caller.name, &caller.area);
            return Err(Status::permission_denied(format!(
                "take-up is counted by street, and {name} sees only {area}"
            )));
        }
        let doors = Arc::clone(&self.doors);
        let counted =
            tokio::task::spawn_blocking(move || policies::take_up(&doors, &request.policy_id));
        counted.await.map(Response::new).map_err(|_| unexpected())
    }

    async fn step_payout(&self, request: Request<StepPayoutRequest>) -> Answer<StepPayoutResponse> {
        payouts::step(&self.doors, request.into_inner()).await.map(Response::new)
    }

    async fn list_batches(
        &self,
        request: Request<ListBatchesRequest>,
    ) -> Answer<ListBatchesResponse> {
        let request = self.reach(request).await?;
        Ok(Response::new(payouts::list(&self.doors, &request)))
    }

    async fn review_batch(
        &self,
        request: Request<ReviewBatchRequest>,
    ) -> Answer<Parts<BatchReview>> {
        let request = self.reach(request).await?;
        let (parts, people) = batch_review::show(&self.doors, &request).await?;
        self.report(("subsidies", &request.batch_id), people).await?;
        Ok(Response::new(parts))
    }

    async fn read_batch_file(
        &self,
        request: Request<ReadBatchFileRequest>,
    ) -> Answer<Parts<FilePart>> {
        let request = self.reach(request).await?;
        let (file, payees) = bank_file::read(&self.doors, &request.batch_id).await?;
        self.report(("export", &request.batch_id), payees).await?;
        Ok(Response::new(file))
    }

    async fn list_examples(&self, _: Request<ListExamplesRequest>) -> Answer<ListExamplesResponse> {
        Ok(Response::new(examples::list()))
    }

    async fn get_settings(&self, request: Request<GetSettingsRequest>) -> Answer<DistrictSettings> {
        self.reach(request).await?;
        Ok(Response::new(settings::list(&self.doors)))
    }

    async fn change_setting(
        &self,
        request: Request<ChangeSettingRequest>,
    ) -> Answer<DistrictSettings> {
        settings::change(&self.doors, request.into_inner()).await?;
        self.reach(Request::new(())).await?;
        Ok(Response::new(settings::list(&self.doors)))
    }

    async fn decide_meal(&self, request: Request<DecideMealRequest>) -> Answer<MealDecision> {
        let diner = vec![request.get_ref().resident.clone()];
        let decision = meals::decide(&self.doors, request.into_inner()).await?;
        self.doors.inference.audit.record_people(("decision", "meal"), diner).await?;
        Ok(Response::new(decision))
    }
}
