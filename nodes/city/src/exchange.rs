//! A district's leader carries on the handovers with one other district.
//!
//! Each round reads the other's [`Mail`], takes the steps that follow from it, and writes what the state then says.
//! Nothing else is remembered, so a new leader or a bucket that was emptied needs no recovery.

use crate::district::{blocking, check_own, propose};
use crate::mail::{Answer, KeyPair, Mail, Offer, Parcel};
use crate::person::Person;
use crate::{Error, Result};
use replica::Replica;
use replica::identities::{Vault, unlock, unlock_or_create};
use s3::Store;
use schema::regions::region_prefix;
use state::city::{CityStep, Stage, Transfer, TransferStep, check_may_leave, check_no_open_case};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Between the rounds while a resident's records are about to travel.
const QUICK: Duration = Duration::from_millis(200);

pub(crate) struct Exchange {
    pub(crate) replica: Arc<Replica>,
    pub(crate) store: Store,
    pub(crate) key: Vault,
    /// Twelve digits, as is `peer`.
    pub(crate) district: String,
    pub(crate) peer: String,
    /// By handover.
    pub(crate) key_pairs: BTreeMap<String, KeyPair>,
}

impl Exchange {
    pub(crate) async fn run(mut self, poll: Duration) {
        let (mut last, mut recorded) = ((None::<Instant>, Vec::new()), Instant::now());
        let replica = Arc::clone(&self.replica);
        while let Some(tenure) = replica.lead().await {
            while tenure.tick(QUICK).await {
                let open: Vec<_> = self.open().into_iter().map(|(id, it)| (id, it.stage)).collect();
                let is_urgent = open != last.1 || open.iter().any(|it| it.1 != Stage::Offered);
                if !is_urgent && last.0.is_some_and(|at| at.elapsed() < poll) {
                    continue;
                }
                last = (Some(Instant::now()), open);
                let problem = self.round().await.err().map(|error| error.to_string());
                let known = self.replica.machine().read().city().problems.get(&self.peer).cloned();
                // The text of a lasting failure may differ from round to round.
                let is_news = known.is_some() != problem.is_some() || recorded.elapsed() >= poll;
                if known != problem && is_news {
                    recorded = Instant::now();
                    let step = CityStep::RecordProblem { peer: self.peer.clone(), problem };
                    drop(propose(&self.replica, step).await);
                }
            }
            self.key_pairs.clear();
        }
    }

    fn open(&self) -> Vec<(String, Transfer)> {
        let state = self.replica.machine().read();
        let own = state.city().transfers.open().filter(|(_, it)| it.peer == self.peer);
        own.map(|(id, it)| (id.clone(), it.clone())).collect()
    }

    fn get(&self, id: &str) -> Option<Transfer> {
        let state = self.replica.machine().read();
        state.city().transfers.all.get(id).filter(|it| it.peer == self.peer).cloned()
    }

    async fn step(&self, id: &str, step: TransferStep) -> Result<()> {
        propose(&self.replica, CityStep::Transfer { id: id.to_owned(), step }).await
    }

    async fn read(&self, path: String) -> Result<Option<Mail>> {
        let (store, key) = (self.store.clone(), self.key.clone());
        blocking(move || match store.get(&path) {
            Err(error) if error.is_absent() => Ok(None),
            content => Mail::open(&key, &path, &content?).map(Some),
        })
        .await
    }

    /// A handover that fails holds up no other. The first error is returned.
    async fn round(&mut self) -> Result<()> {
        self.replica.raft().linearize().await?;
        check_own(&self.replica, &self.district)?;
        let theirs = self.read(Mail::path(&self.peer, &self.district)).await.and_then(|mail| {
            let (peer, own) = (region_prefix(&self.peer), region_prefix(&self.district));
            let why = format!(
                "district {peer} has written nothing: it has to run, with {own} in its city.publish.peers"
            );
            mail.ok_or(Error::Refused(why))
        });
        let mut outcome = Ok(());
        for (id, transfer) in self.open() {
            outcome = outcome.and(self.follow(&id, &transfer, theirs.as_ref().ok()).await);
        }
        for offer in theirs.iter().flat_map(|mail| &mail.offers) {
            if self.get(&offer.id).is_none() {
                let Offer { who, note, grants, .. } = offer;
                let (who, note, grants, peer) =
                    (who.clone(), note.clone(), grants.clone(), self.peer.clone());
                let new =
                    Transfer { peer, is_incoming: true, who, note, grants, ..Transfer::default() };
                outcome = outcome.and(self.step(&offer.id, TransferStep::Open(new)).await);
            }
        }
        let written = self.write(theirs.as_ref().ok()).await;
        written.and(theirs).and(outcome)
    }

    /// Takes the next step of an open handover, if there is one.
    async fn follow(&mut self, id: &str, own: &Transfer, theirs: Option<&Mail>) -> Result<()> {
        if own.is_incoming {
            let Some(theirs) = theirs else { return Ok(()) };
            let offer =
                theirs.offers.iter().find(|it| it.id == id && it.stage != Stage::Withdrawing);
            let Some(offer) = offer else {
                let (stage, reason) = (Stage::Withdrawn, String::new());
                return self.step(id, TransferStep::Follow { stage, reason, at_us: 0 }).await;
            };
            let Some(parcel) = &offer.parcel else { return Ok(()) };
            return self.receive(id, own, parcel).await;
        }
        let answer = theirs.and_then(|mail| mail.answers.iter().find(|it| it.id == id));
        let follow = answer.map(|it| TransferStep::Follow {
            stage: it.stage,
            reason: it.reason.clone(),
            at_us: it.at_us,
        });
        let may_leave = check_may_leave(&self.replica.machine().read(), &own.resident).is_ok();
        let step = match (own.stage, answer.map(|it| it.stage)) {
            (_, Some(stage)) if !stage.is_open() => follow,
            (Stage::Offered | Stage::Accepted, _) if !may_leave => {
                let why =
                    "the resident has died, moved away or had their data restricted or erased";
                Some(TransferStep::Withdraw(why.to_owned()))
            }
            (Stage::Offered, Some(Stage::Accepted)) => {
                let checked = check_no_open_case(&self.replica.machine().read(), &own.resident);
                checked.map_err(|why| Error::Refused(format!("handover {id}: {why}")))?;
                follow
            }
            _ => None,
        };
        match step {
            Some(step) => self.step(id, step).await,
            None => Ok(()),
        }
    }

    /// Registers the resident, or declines if that cannot be done. After any other failure a new key is sent.
    async fn receive(&mut self, id: &str, own: &Transfer, parcel: &Parcel) -> Result<()> {
        if self.key_pairs.get(id).is_none_or(|it| it.public != parcel.receiver_key) {
            return Ok(());
        }
        let vault = unlock_or_create(&self.replica).await?;
        let Some(pair) = self.key_pairs.remove(id) else { return Ok(()) };
        let person: Person = postcard::from_bytes(&pair.open(id, parcel)?)?;
        let arrival = person.arrival(&self.replica.machine().read(), &vault, id, own);
        let outcome = match arrival {
            Ok(arrival) => self.step(id, TransferStep::Arrive(arrival)).await,
            Err(error) => Err(error),
        };
        match outcome {
            Err(Error::Refused(why)) => {
                self.step(id, TransferStep::Decline(format!("{why:.200}"))).await
            }
            outcome => outcome,
        }
    }

    async fn write(&mut self, theirs: Option<&Mail>) -> Result<()> {
        let path = Mail::path(&self.district, &self.peer);
        let before = self.read(path.clone()).await.ok().flatten();
        let (mut mail, open) = (Mail::default(), self.open());
        self.key_pairs.retain(|id, _| open.iter().any(|it| it.0 == *id));
        for (id, own) in open.into_iter().filter(|(_, it)| !it.is_incoming) {
            let answer = theirs.and_then(|mail| mail.answers.iter().find(|it| it.id == id));
            let key = answer
                .and_then(|it| it.public_key.as_deref())
                .filter(|_| own.stage == Stage::Accepted);
            let parcel =
                key.map(|key| self.parcel(&id, &own.resident, key, before.as_ref())).transpose()?;
            let Transfer { stage, who, note, grants, .. } = own;
            mail.offers.push(Offer { id, stage, who, note, grants, parcel: parcel.flatten() });
        }
        for id in theirs.iter().flat_map(|mail| &mail.offers).map(|it| it.id.clone()) {
            let Some(own) = self.get(&id) else { continue };
            if own.stage == Stage::Accepted && !self.key_pairs.contains_key(&id) {
                self.key_pairs.insert(id.clone(), KeyPair::generate()?);
            }
            let public_key = self.key_pairs.get(&id).map(|it| it.public.clone());
            let Transfer { stage, reason, changed_us: at_us, .. } = own;
            mail.answers.push(Answer { id, stage, reason, at_us, public_key });
        }
        if before.as_ref() == Some(&mail) {
            return Ok(());
        }
        let (store, content) = (self.store.clone(), mail.seal(&self.key, &path)?);
        blocking(move || Ok(store.put(&path, content)?)).await
    }

    /// The parcel that was sent for this key, or a new one. `None` for somebody who may no longer leave.
    fn parcel(
        &self,
        id: &str,
        resident: &str,
        key: &[u8],
        before: Option<&Mail>,
    ) -> Result<Option<Parcel>> {
        let state = self.replica.machine().read();
        if check_may_leave(&state, resident).is_err() {
            return Ok(None);
        }
        let mut sent =
            before.iter().flat_map(|mail| &mail.offers).filter_map(|it| it.parcel.as_ref());
        if let Some(parcel) = sent.find(|it| it.receiver_key == key) {
            return Ok(Some(parcel.clone()));
        }
        let person = Person::read(&state, unlock(&self.replica, &state)?.as_ref(), resident)?;
        Parcel::seal(id, key, postcard::to_vec(&person)?).map(Some)
    }
}
