//! Sets or corrects one entry of the vault.

use crate::messages;
use access::Right;
use authorization::caller::current;
use authorization::reading::catch_up;
use authorization::status::{from_raft, from_refusal, from_vault};
use authorization::write_scope::outside;
use authorization::{Api, person_scope};
use proto::hearth::{SetIdentityRequest, SetIdentityResponse};
use registers::identities::VaultStep;
use replica::identities::{Vault, unlock_or_create};
use schema::Text;
use schema::calendar::Day;
use schema::identity;
use schema::identity::{Document, Identity, IdentityField, NumberError};
use state::{Command, State};
use tonic::{Code, Status};

/// An empty text removes the value. The error does not repeat the text.
fn parse(
    text: &str,
    refusal: fn() -> Text,
    read: impl Fn(&str) -> Option<String>,
) -> Result<String, Status> {
    let value = if text.trim().is_empty() { Some(String::new()) } else { read(text.trim()) };
    value.ok_or_else(|| proto::status(Code::InvalidArgument, refusal()))
}

/// Whether a text is an organisation's 统一社会信用代码, with the check character of GB 32100-2015.
fn is_credit_code(code: &str) -> bool {
    let values: Option<Vec<_>> =
        code.chars().map(|it| "0123456789ABCDEFGHJKLMNPQRTUWXY".find(it)).collect();
    let Some([body @ .., check]) = values.as_deref() else { return false };
    body.len() == 17 && (body.iter().rfold(0, |sum, it| (sum * 3 + it) % 31) + check) % 31 == 0
}

fn corrected(
    mut known: Identity,
    request: &SetIdentityRequest,
    is_person: bool,
) -> Result<Identity, Status> {
    let before = known.clone();
    if let Some(text) = &request.name {
        known.name = identity::name(text);
    }
    match request.document.as_deref().map(str::trim).map(|text| (text, Document::parse(text))) {
        None => {}
        Some((_, Ok(Document::Citizen(number)))) => {
            (known.document, known.birth) = (number.as_str().to_owned(), number.birth_text());
        }
        Some((text, _)) if !is_person && is_credit_code(&identity::compact(text)) => {
            known.document = identity::compact(text);
        }
        Some((text, Ok(_) | Err(NumberError::Form))) => {
            known.document = parse(text, messages::identity_document_invalid, |it| {
                Some(Document::other(it)?.as_str().into())
            })?;
        }
        Some((_, Err(error))) => return Err(proto::status(Code::InvalidArgument, error)),
    }
    if let Some(text) = &request.birth {
        let exists = |day: &Day| Day::of_days(day.days()) == *day;
        let read = |it: &str| Day::of_text(it).filter(exists).map(|_| it.to_owned());
        known.birth = parse(text, messages::identity_birth_invalid, read)?;
    }
    if !request.phones.is_empty() {
        let phones = request
            .phones
            .iter()
            .map(|it| parse(it, messages::identity_telephone_invalid, identity::phone));
        let phones = phones.filter(|it| !it.as_ref().is_ok_and(String::is_empty));
        known.phones = phones.collect::<Result<_, _>>()?;
    }
    if let Some(text) = &request.bank_account {
        known.set_bank_account(parse(
            text,
            messages::identity_bank_account_invalid,
            identity::bank_account,
        )?);
    }
    if let Some(text) = &request.bank {
        text.trim().clone_into(&mut known.bank);
    }
    if let Some(text) = &request.email {
        known.email = parse(text, messages::identity_email_invalid, identity::email)?;
    }
    let stated = [
        (IdentityField::Name, request.name.is_some()),
        (IdentityField::Document, request.document.is_some()),
        (IdentityField::Birth, request.birth.is_some() || known.birth != before.birth),
        (IdentityField::Phones, !request.phones.is_empty()),
        (IdentityField::Account, request.bank_account.is_some()),
        (IdentityField::Bank, request.bank.is_some()),
    ];
    let stated: Vec<_> = stated.into_iter().filter(|it| it.1).map(|it| it.0).collect();
    known.note_corrected(before, &stated);
    Ok(known)
}

/// Runs before the entry is read, so that no error tells anything about it. Returns a warning.
fn admit(state: &State, request: &SetIdentityRequest) -> Result<Option<String>, Status> {
    let (caller, key) = (current(), request.key.as_str());
    if !person_scope::covers(state, &caller, key) {
        return Err(Status::permission_denied(outside(&caller, "this person")));
    }
    let may_correct =
        [Right::RunFeeds, Right::PersonRights].iter().any(|it| caller.rights().has(*it));
    let is_staff = person_scope::is_only_staff(state, key);
    // The counter takes a resident's new bank card. Whoever pays cannot, and sees the change marked in the next batch.
    let others = SetIdentityRequest {
        key: String::new(),
        bank_account: None,
        bank: None,
        ..request.clone()
    };
    if caller.rights().has(Right::DecideSubsidies)
        && others == SetIdentityRequest::default()
        && state.rows().has("resident", key.as_bytes())
    {
        return Ok(None);
    }
    // Whoever calls and visits people is the first to learn of a new number.
    let sets_phones = caller.rights().has(Right::WorkOnCases)
        && (!is_staff || person_scope::is_organisation(state, key))
        && request.name.is_none()
        && request.email.is_none();
    if !may_correct && !sets_phones && is_staff && !caller.rights().has(Right::SetDuty) {
        return Err(Status::permission_denied("the entry of staff takes the right set_duty"));
    }
    if !(may_correct || is_staff || sets_phones) {
        let said = "the entry of a resident or a relative takes the right run_feeds or person_rights; \
            work_on_cases sets only telephone numbers";
        return Err(Status::permission_denied(said));
    }
    // The key may become a resident's later.
    let fields = [&request.document, &request.birth, &request.bank_account, &request.bank];
    if !may_correct && fields.iter().any(|it| it.is_some()) {
        let said =
            "a document, birthday or bank account takes the right run_feeds or person_rights";
        return Err(Status::permission_denied(said));
    }
    if person_scope::is_known(state, key) {
        return Ok(None);
    }
    if identity::scrub(key) != key {
        return Err(Status::invalid_argument("give the person's key, not their number"));
    }
    Ok(Some(format!("no register or roster has the key {key} yet")))
}

fn step(state: &State, vault: &Vault, request: &SetIdentityRequest) -> Result<VaultStep, Status> {
    let (all, key) = (&state.registers().identities, request.key.as_str());
    let known = vault.get(all, key).map_err(from_vault)?.unwrap_or_default();
    let wanted = corrected(known, request, state.rows().has("resident", key.as_bytes()))?;
    let is_other = |it: &&str| state.registers().imports.survivor(it) != key;
    if request.document.is_some() && vault.lookup(all, &wanted.document).iter().any(is_other) {
        let said = "somebody else has this document: correct their entry, or merge the two";
        return Err(Status::failed_precondition(said));
    }
    let phone = wanted.phones.first().map_or("", String::as_str);
    let masks = [
        request.name.as_ref().map(|_| ("name_mask", identity::mask_name(&wanted.name))),
        request.document.as_ref().map(|_| ("id_mask", identity::mask_document(&wanted.document))),
        request.phones.first().map(|_| ("phone_mask", identity::mask_phone(phone))),
    ];
    let entry = (!wanted.has_values_of(&Identity::default())).then(|| vault.seal(key, &wanted));
    Ok(VaultStep::Set {
        key: key.to_owned(),
        before: all.get(key).cloned(),
        entry: entry.transpose().map_err(from_vault)?,
        masks: masks
            .into_iter()
            .flatten()
            .map(|(column, mask)| (column.to_owned(), mask))
            .collect(),
    })
}

pub(crate) async fn set(
    api: &Api,
    request: &SetIdentityRequest,
) -> Result<SetIdentityResponse, Status> {
    let (replica, key) = (&api.replica, &request.key);
    registers::check_key(key).map_err(from_refusal)?;
    if !replica.machine().read().rows().has("resident", key.as_bytes()) {
        identity::check_pseudonym("resident_key", key)
            .map_err(|said| proto::status(Code::InvalidArgument, said))?;
    }
    if *request == (SetIdentityRequest { key: key.clone(), ..SetIdentityRequest::default() }) {
        return Err(Status::invalid_argument("give at least one field to set"));
    }
    catch_up(replica).await?;
    let unknown = admit(&replica.machine().read(), request)?;
    let vault = unlock_or_create(replica).await.map_err(|error| from_raft(&error))?;
    let command = Command::StepVault(step(&replica.machine().read(), &vault, request)?);
    api.audit.record_people(("set_identity", key), vec![key.clone()]).await?;
    let (log_index, _) = api.commit(&command).await?;
    let warnings = unknown.into_iter().chain(vault.warning().map(str::to_owned)).collect();
    Ok(SetIdentityResponse { log_index, warnings })
}
