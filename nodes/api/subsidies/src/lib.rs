//! Subsidies over gRPC: policies, who is entitled, applications, payouts and meals.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod bank_file;
mod bank_reply;
mod bank_sheet;
mod batch_review;
mod batch_warnings;
mod bulk;
mod claims;
mod closed_accounts;
mod context;
mod decisions;
mod dossiers;
mod examples;
mod fast_track;
mod files;
mod letters;
mod list_answers;
mod listed_amounts;
mod listed_months;
mod meals;
mod messages;
mod papers;
mod payouts;
mod policies;
mod queue;
mod recipients;
mod seen_accounts;
mod settings;
mod terms;
mod trial;

use authorization::asked_about::asked_about;
use authorization::caller::current;
use authorization::enforcement::require_column;
use authorization::reading::reach;
use proto::hearth::subsidies_server::Subsidies;
use proto::hearth::{
    BatchReview, ChangeSettingRequest, CheckDecisionRequest, CountTakeUpRequest, DecideMealRequest,
    DecisionCheck, DistrictSettings, FilePart, GetPaperRequest, GetPostingRequest,
    GrantManyRequest, GrantManyResponse, MealDecision, Paper, Posting, PrintLettersRequest,
    ReadBatchFileRequest, ReadDocumentRequest, ReviewBatchRequest, TakeUpCounts, TryPolicyRequest,
    TryPolicyResponse,
};
use raft::ReadLevel;
use schema::EntityKind;
use std::pin::Pin;
use std::sync::Arc;
use tokio_stream::Stream;
use tonic::{Request, Response, Status};

pub use bank_sheet::ReadBankReply;
pub use context::SubsidiesApi;
pub use recipients::ReadRecipients;

/// A list of the largest size, and the rest of its request.
pub const REQUEST_BYTES_MAX: usize = recognition::FILE_BYTES_MAX + (1 << 20);
const STREET_DIGITS: usize = 9;

type Answer<T> = Result<Response<T>, Status>;
type Parts<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

#[derive(Clone, Debug)]
pub struct SubsidiesService(pub Arc<SubsidiesApi>);

impl SubsidiesService {
    /// Waits until this node holds what a read of this freshness has to see.
    async fn reach<T>(&self, request: Request<T>) -> Result<T, Status> {
        reach(&self.0.replica, request.metadata(), ReadLevel::Linearizable).await?;
        Ok(request.into_inner())
    }

    /// Checks and audits the residents of a response that does not name them in a field.
    async fn report(&self, call: (&str, &str), people: Vec<String>) -> Result<(), Status> {
        let entities: Vec<_> = people.into_iter().map(|key| (EntityKind::Resident, key)).collect();
        asked_about(&self.0, call, entities).await
    }
}

fn unexpected() -> Status {
    Status::internal("the log answered something else")
}

#[macros::boxed]
impl Subsidies for SubsidiesService {
    handlers::forward! {
        subsidies(api, request);
        push_policy => policies::push(api, request).await,
        change_policy after Linearizable => policies::change(api, request).await,
        list_policies after Linearizable => policies::list(api, &request),
        r#match after Linearizable => policies::matches(api, &request).await,
        step_claim => claims::step(api, request).await,
        list_claims after Linearizable => claims::list(api, &request),
        get_claim after Linearizable => dossiers::details(api, &api.replica.machine().read(), &request.claim_id),
        step_payout => payouts::step(api, request).await,
        list_batches after Linearizable => Ok(payouts::list(api, &request)),
        list_examples => Ok(examples::list()),
        get_settings after Linearizable => Ok(settings::list(api)),
    }

    type PrintLettersStream = Parts<FilePart>;
    type ReadDocumentStream = Parts<FilePart>;
    type TryPolicyStream = Parts<TryPolicyResponse>;
    type ReviewBatchStream = Parts<BatchReview>;
    type ReadBatchFileStream = Parts<FilePart>;

    async fn try_policy(
        &self,
        request: Request<TryPolicyRequest>,
    ) -> Answer<Parts<TryPolicyResponse>> {
        let request = self.reach(request).await?;
        trial::start(&self.0, &request).await.map(Response::new)
    }

    async fn read_document(
        &self,
        request: Request<ReadDocumentRequest>,
    ) -> Answer<Parts<FilePart>> {
        let request = self.reach(request).await?;
        require_column("a document", ("benefit_claim", "facts"))?;
        let (file, people) = dossiers::read(&self.0, &request).await?;
        self.report(("export", &request.claim_id), people).await?;
        Ok(Response::new(file))
    }

    async fn get_posting(&self, request: Request<GetPostingRequest>) -> Answer<Posting> {
        let request = self.reach(request).await?;
        let (posting, people) = dossiers::posting(&self.0, &request)?;
        self.report(("subsidies", "posting"), people).await?;
        Ok(Response::new(posting))
    }

    async fn grant_many(&self, request: Request<GrantManyRequest>) -> Answer<GrantManyResponse> {
        let request = self.reach(request).await?;
        let page = bulk::select(&self.0, &request).await?;
        self.report(("subsidies", &request.policy_id), page.residents()).await?;
        bulk::grant(&self.0, page, request.dry_run).await.map(Response::new)
    }

    async fn get_paper(&self, request: Request<GetPaperRequest>) -> Answer<Paper> {
        let request = self.reach(request).await?;
        require_column("a letter or statement", ("benefit_decision", "amount_fen"))?;
        let (paper, people) = papers::write(&self.0, request).await?;
        self.report(("subsidies", "paper"), people).await?;
        Ok(Response::new(paper))
    }

    async fn print_letters(
        &self,
        request: Request<PrintLettersRequest>,
    ) -> Answer<Parts<FilePart>> {
        let request = self.reach(request).await?;
        require_column("a letter", ("benefit_decision", "amount_fen"))?;
        let (file, people) = letters::print(&self.0, &request).await?;
        self.report(("export", "letters"), people).await?;
        Ok(Response::new(file))
    }

    async fn check_decision(
        &self,
        request: Request<CheckDecisionRequest>,
    ) -> Answer<DecisionCheck> {
        let request = self.reach(request).await?;
        let (check, resident) = decisions::check(&self.0, &request.decision_id).await?;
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
        let api = Arc::clone(&self.0);
        let counted =
            tokio::task::spawn_blocking(move || policies::take_up(&api, &request.policy_id));
        counted.await.map(Response::new).map_err(|_| unexpected())
    }

    async fn review_batch(
        &self,
        request: Request<ReviewBatchRequest>,
    ) -> Answer<Parts<BatchReview>> {
        let request = self.reach(request).await?;
        let (parts, people) = batch_review::show(&self.0, &request).await?;
        self.report(("subsidies", &request.batch_id), people).await?;
        Ok(Response::new(parts))
    }

    async fn read_batch_file(
        &self,
        request: Request<ReadBatchFileRequest>,
    ) -> Answer<Parts<FilePart>> {
        let request = self.reach(request).await?;
        let (file, payees) = bank_file::read(&self.0, &request.batch_id).await?;
        self.report(("export", &request.batch_id), payees).await?;
        Ok(Response::new(file))
    }

    async fn change_setting(
        &self,
        request: Request<ChangeSettingRequest>,
    ) -> Answer<DistrictSettings> {
        settings::change(&self.0, request.into_inner()).await?;
        self.reach(Request::new(())).await?;
        Ok(Response::new(settings::list(&self.0)))
    }

    async fn decide_meal(&self, request: Request<DecideMealRequest>) -> Answer<MealDecision> {
        let diner = vec![request.get_ref().resident.clone()];
        let decision = meals::decide(&self.0, request.into_inner()).await?;
        self.0.audit.record_people(("decision", "meal"), diner).await?;
        Ok(Response::new(decision))
    }
}
