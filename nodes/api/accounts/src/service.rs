//! Accounts over gRPC.

use crate::guard::{End, sign_in_with_code, step};
use crate::passwords::{Enrolment, random};
use crate::{AccountsApi, log, machines, message};
use access::{
    AccessStep, Area, By, Caller, CallerKind, Kind, Network, Right, Rights, Settings, Stepped,
    TotpCode, Wanted, WantedToken, digest, token_text,
};
use authorization::api::now;
use authorization::caller::current;
use authorization::reading::reach;
use authorization::status::{denied, from_refusal};
use futures::stream;
use futures::stream::{BoxStream, StreamExt as _};
use handlers::limits::connections::Ends;
use proto::hearth::access_server::Access;
use proto::hearth::{
    BreakGlassRequest, FilePart, GetMyselfRequest, IssueJoinLineRequest, IssueJoinLineResponse,
    IssueTokenRequest, IssueTokenResponse, JoinRequest, JoinResponse, ListAccountsRequest,
    ListAccountsResponse, Myself, ReadAccessLogRequest, ReadAccessLogResponse, RenderReportRequest,
    SignInRequest, SignInResponse, StepAccountRequest, StepAccountResponse,
};
use raft::ReadLevel;
use reports_api::files;
use reports_api::service::catch_up;
use std::collections::BTreeMap;
use std::sync::Arc;
use tonic::{Request, Response, Status};

type Answer<T> = Result<Response<T>, Status>;

/// Of a file in one message; its name comes before it.
const PART_BYTES: usize = 1 << 20;
const DAY_US: i64 = 86_400_000_000;
/// A token lasts so long where nobody says.
const TOKEN_DAYS: u32 = 90;

#[derive(Clone, Debug)]
pub struct AccessService(pub Arc<AccountsApi>);

impl AccessService {
    /// Accounts mean something where callers are asked who they are.
    fn closed(&self) -> Result<(), Status> {
        if self.0.is_open {
            return Err(Status::failed_precondition(
                "this cluster asks nobody who they are: set security.sign_in = true on its nodes",
            ));
        }
        Ok(())
    }

    async fn step(&self, wanted: AccessStep) -> Answer<StepAccountResponse> {
        self.closed()?;
        let action = wanted.as_str();
        let stepped = step(&self.0, wanted).await.inspect_err(|status| {
            if status.code() == tonic::Code::FailedPrecondition {
                self.0.audit.add_refusal(&current(), action);
            }
        });
        let (waits, emergency) = match stepped? {
            Stepped::Done | Stepped::WrongCode => (0, 0),
            Stepped::Waits(number) => (number, 0),
            Stepped::Emergency(number) => (0, number),
        };
        Ok(Response::new(StepAccountResponse {
            waits,
            emergency,
            ..StepAccountResponse::default()
        }))
    }

    async fn enrol_totp(&self, caller: &Caller) -> Answer<StepAccountResponse> {
        let Enrolment { secret, base32, uri } = Enrolment::new(&caller.name)?;
        let done = self.step(AccessStep::EnrolTotp(caller.by(), secret)).await?;
        Ok(done.map(|done| StepAccountResponse { totp_secret: base32, totp_uri: uri, ..done }))
    }

    /// Sets an account and then its feeds, which are checked first so that a mistake in them changes nothing.
    async fn set_with_feeds(
        &self,
        set: AccessStep,
        mut feeds: Vec<String>,
    ) -> Answer<StepAccountResponse> {
        let AccessStep::SetAccount(by, wanted) = &set else {
            return Err(Status::invalid_argument("only the action set takes feeds"));
        };
        feeds.retain(|feed| !feed.is_empty());
        let roles = self.0.replica.machine().read().access().roles().clone();
        let senders = roles.with(Right::SendRows);
        if !feeds.is_empty() && !wanted.grants.iter().any(|it| senders.contains(&it.role.as_str()))
        {
            let senders = senders.join(", ");
            return Err(Status::invalid_argument(format!(
                "an account with feeds needs one of the roles {senders}"
            )));
        }
        let set_feeds = AccessStep::SetFeeds(by.clone(), wanted.name.clone(), feeds);
        set_feeds.check().map_err(from_refusal)?;
        self.step(set).await?;
        self.step(set_feeds).await
    }
}

fn wanted_role(asked: &StepAccountRequest) -> Result<access::Role, Status> {
    let or_name = |text: &String| if text.is_empty() { &asked.name } else { text }.clone();
    Ok(access::Role {
        name: asked.name.clone(),
        zh: or_name(&asked.title),
        en: asked.name.clone(),
        purpose: or_name(&asked.purpose),
        class: schema::site::parse_word(&asked.class)
            .map_err(|why| Status::invalid_argument(format!("class: {why}")))?,
        free_sql: asked.free_sql,
        rights: Rights::named(asked.rights.iter().map(String::as_str)).map_err(from_refusal)?,
    })
}

/// The other end of a call's connection.
fn end_of<T>(request: &Request<T>) -> End {
    let ends = request.extensions().get::<Ends>().map(|ends| ends.end.clone());
    ends.unwrap_or(End { address: None, certificates: None })
}

#[macros::boxed]
impl Access for AccessService {
    async fn sign_in(&self, request: Request<SignInRequest>) -> Answer<SignInResponse> {
        self.closed()?;
        let end = end_of(&request);
        let SignInRequest { name, password, purpose, code } = request.into_inner();
        let token = sign_in_with_code(&self.0, (&name, &password), &code, &purpose, &end).await?;
        Ok(Response::new(SignInResponse { token }))
    }

    async fn get_myself(&self, _: Request<GetMyselfRequest>) -> Answer<Myself> {
        let replica = &self.0.replica;
        let is_city = replica.warehouse().city().is_some();
        Ok(Response::new(message::myself(&replica.machine().read(), &current(), is_city)))
    }

    async fn list_accounts(
        &self,
        request: Request<ListAccountsRequest>,
    ) -> Answer<ListAccountsResponse> {
        self.closed()?;
        reach(&self.0.replica, request.metadata(), ReadLevel::Linearizable).await?;
        let now_us = now(&self.0);
        let (listed, people) = message::accounts(
            &self.0.replica.machine().read(),
            &current(),
            request.get_ref(),
            now_us,
        );
        if !people.is_empty() {
            self.0.audit.record_people(("list", "emergencies"), people).await?;
        }
        Ok(Response::new(listed))
    }

    async fn step_account(
        &self,
        request: Request<StepAccountRequest>,
    ) -> Answer<StepAccountResponse> {
        let (request, caller) = (request.into_inner(), current());
        let is_own = request.name.is_empty() || request.name == caller.name;
        match request.action.as_str() {
            "totp_enrol" | "totp_confirm" if !is_own => {
                return Err(Status::invalid_argument(
                    "people enrol their own authenticator: leave the name out",
                ));
            }
            "totp_enrol" => return self.enrol_totp(&caller).await,
            _ => {}
        }
        let wanted = wanted(&self.0, &caller, &request).await?;
        if request.feeds.is_empty() {
            self.step(wanted).await
        } else {
            self.set_with_feeds(wanted, request.feeds).await
        }
    }

    async fn issue_token(&self, request: Request<IssueTokenRequest>) -> Answer<IssueTokenResponse> {
        let IssueTokenRequest { name, label, rights, days, purpose, networks } =
            request.into_inner();
        let caller = current();
        let days = if days == 0 { TOKEN_DAYS } else { days };
        let ends_us = now(&self.0) + i64::from(days) * DAY_US;
        let id = schema::hex::encode(&random::<5>()?);
        let token = token_text(&id, &random()?);
        let networks = networks.iter().map(|each| Network::parse(each)).collect::<Result<_, _>>();
        let scope = Rights::named(rights.iter().map(String::as_str)).map_err(from_refusal)?;
        let wanted = WantedToken {
            account: if name.is_empty() { caller.name.clone() } else { name },
            id,
            token: digest(&token),
            label,
            scope,
            purpose,
            networks: networks.map_err(from_refusal)?,
            ends_us,
        };
        self.step(AccessStep::IssueToken(caller.by(), Box::new(wanted))).await?;
        Ok(Response::new(IssueTokenResponse { token, ends_us }))
    }

    async fn break_glass(
        &self,
        request: Request<BreakGlassRequest>,
    ) -> Answer<StepAccountResponse> {
        let BreakGlassRequest { resident_key, reason } = request.into_inner();
        self.step(AccessStep::BreakGlass(current().by(), resident_key, reason)).await
    }

    type RenderReportStream = BoxStream<'static, Result<FilePart, Status>>;

    async fn render_report(
        &self,
        request: Request<RenderReportRequest>,
    ) -> Answer<Self::RenderReportStream> {
        catch_up(&self.0, request.metadata()).await?;
        let RenderReportRequest { report_id, parameters, format, language, family } =
            request.into_inner();
        let mut given: BTreeMap<String, String> = parameters.into_iter().collect();
        given.insert("language".to_owned(), language);
        let file = if family {
            files::family(&self.0, &report_id, given, &format).await?
        } else {
            files::from_warehouse(&self.0, &report_id, &given, &format).await?
        };
        let name = FilePart { data: file.name.into_bytes(), left_out: file.left_out };
        let parts =
            file.bytes.chunks(PART_BYTES).map(|part| FilePart { data: part.to_vec(), left_out: 0 });
        let parts: Vec<_> = std::iter::once(name).chain(parts).map(Ok).collect();
        let mut response = Response::new(stream::iter(parts).boxed());
        for value in file.warnings.iter().filter_map(|text| text.parse().ok()) {
            response.metadata_mut().append(proto::WARNING_HEADER, value);
        }
        Ok(response)
    }

    async fn read_access_log(
        &self,
        request: Request<ReadAccessLogRequest>,
    ) -> Answer<ReadAccessLogResponse> {
        self.closed()?;
        log::read(&self.0, request.into_inner()).await.map(Response::new)
    }

    async fn issue_join_line(
        &self,
        _: Request<IssueJoinLineRequest>,
    ) -> Answer<IssueJoinLineResponse> {
        let line = machines::join_line(&self.0, current().by()).await?;
        Ok(Response::new(IssueJoinLineResponse { line }))
    }

    async fn join(&self, request: Request<JoinRequest>) -> Answer<JoinResponse> {
        let from = end_of(&request).address.map(|address| address.ip());
        machines::join(&self.0, request.into_inner(), from).await.map(Response::new)
    }
}

fn wanted_account(api: &AccountsApi, asked: &StepAccountRequest) -> Result<Wanted, Status> {
    let kind = match asked.kind.as_str() {
        "" | "person" => Kind::Person,
        "program" => Kind::Program,
        other => {
            return Err(Status::invalid_argument(format!(
                "unknown kind {other:?}: person or program"
            )));
        }
    };
    let grants = asked
        .grants
        .iter()
        .map(|each| message::grant(each, &api.zone()))
        .collect::<Result<_, _>>()?;
    // An account stays linked to its identity provider.
    let state = api.replica.machine().read();
    let subject = state.access().account(&asked.name).map_or_default(|known| known.subject.clone());
    Ok(Wanted { name: asked.name.clone(), kind, title: asked.title.clone(), grants, subject })
}

/// An emergency is reviewed within the regions of the role that audits, whatever other roles the caller has.
fn check_reviewer(api: &AccountsApi, caller: &Caller, number: u64) -> Result<(), Status> {
    let now_us = now(api);
    let state = api.replica.machine().read();
    let auditor = state.access().for_right(caller, Right::Audit, now_us).map_err(denied)?;
    if auditor.area == Area::Whole
        || message::emergencies(&state, &auditor).any(|each| each.number == number)
    {
        return Ok(());
    }
    Err(Status::permission_denied(format!(
        "no emergency {number} waits in {}, which {} audits",
        auditor.area, auditor.name
    )))
}

/// What somebody wants to do about an account, as the log has it.
async fn wanted(
    api: &AccountsApi,
    caller: &Caller,
    asked: &StepAccountRequest,
) -> Result<AccessStep, Status> {
    let by: By = caller.by();
    let StepAccountRequest { action, name, password, id, note, preset, .. } = asked;
    let number = || {
        let number = id.parse::<u64>();
        number
            .map_err(|_| Status::invalid_argument(format!("id {id:?} is no number of a proposal")))
    };
    let settings = api.replica.machine().read().access().settings().clone();
    Ok(match action.as_str() {
        "set" => AccessStep::SetAccount(by, Box::new(wanted_account(api, asked)?)),
        "password" => {
            let name = if name.is_empty() { caller.name.clone() } else { name.clone() };
            if name == caller.name {
                super::first::refuse_kept(api, &name, password).await?;
            }
            let phc = api.guard.passwords.hash(&settings, &name, password).await?;
            AccessStep::SetPassword(by, name, phc)
        }
        "reset" => {
            // Whoever can read the cluster's keys shows the certificate of a node.
            if caller.kind != CallerKind::Node {
                return Err(Status::permission_denied(
                    "a lost password is set on a node's machine: hearth account reset NAME --config FILE",
                ));
            }
            let phc = api.guard.passwords.hash(&settings, name, password).await?;
            AccessStep::Reset(By::folder(&caller.name), name.clone(), phc)
        }
        "set_role" => AccessStep::SetRole(by, Box::new(wanted_role(asked)?)),
        "drop_role" => AccessStep::DropRole(by, name.clone()),
        "lock" => AccessStep::Lock(by, name.clone()),
        "unlock" => AccessStep::Unlock(by, name.clone()),
        "remove" => AccessStep::Remove(by, name.clone()),
        "end" if id.is_empty() => AccessStep::End(by, caller.pass().unwrap_or_default().to_owned()),
        "end" => AccessStep::End(by, id.clone()),
        "agree" => AccessStep::Agree(by, number()?),
        "decline" => AccessStep::Decline(by, number()?),
        "review" => {
            check_reviewer(api, caller, number()?)?;
            AccessStep::Review(by, number()?, note.clone())
        }
        "totp_confirm" => {
            AccessStep::ConfirmTotp(by, TotpCode::parse(&asked.code).map_err(from_refusal)?)
        }
        "totp_reset" => AccessStep::ResetTotp(by, name.clone()),
        "settings" => {
            AccessStep::SetSettings(by, Box::new(Settings::of_preset(preset).map_err(denied)?))
        }
        other => {
            let said = format!(
                "unknown action {other:?}: set, password, lock, unlock, remove, end, agree, decline, review, settings, \
                 set_role, drop_role, totp_enrol, totp_confirm or totp_reset"
            );
            return Err(Status::invalid_argument(said));
        }
    })
}
