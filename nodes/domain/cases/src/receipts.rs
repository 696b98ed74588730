//! What providers report after they have taken a notice: receipts and key presses. A receipt is a line of the case's
//! history, so the table `alert_history`, erasure and export cover it.

use crate::{Alert, Answer, Answered, MACHINE, Notice, Transition, Writer, messages};
use schema::{At, Refusal, Text, words};
use serde::{Deserialize, Serialize};

// Stored by position: new ones go last.
words! { ReceiptStatus { Received "received", Failed "failed", PickedUp "picked_up", NoAnswer "no_answer" } }

/// One report about the notice that has this [`Notice::reference`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    pub reference: String,
    /// The channel, or `link`.
    pub via: String,
    pub status: Option<ReceiptStatus>,
    pub answer: Option<Answer>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Receipt {
    pub person: String,
    pub channel: String,
    pub status: ReceiptStatus,
}

impl Receipt {
    fn of(line: &Transition) -> Option<Self> {
        if line.actor_role != MACHINE.role {
            return None;
        }
        let [person, channel, status] = if let Some([person, channel, status]) =
            line.fields_of("notice_receipt")
        {
            [person, channel, status].map(Text::as_str)
        } else {
            let (text, status) = line.sentence()?.strip_prefix("receipt: ")?.rsplit_once(": ")?;
            let (person, channel) = text.rsplit_once(" by ")?;
            [person, channel, status]
        };
        let (person, channel) = (person.to_owned(), channel.to_owned());
        Some(Self { person, channel, status: ReceiptStatus::parse(status)? })
    }

    /// The latest receipt of each person and channel since a case was opened last, the newest first.
    pub fn of_round(alert: &Alert) -> Vec<Self> {
        let lines = alert.history.iter().rev().take_while(|it| it.at_us >= alert.opened_us);
        let mut latest: Vec<Self> = Vec::new();
        for receipt in lines.filter_map(Self::of) {
            if !latest
                .iter()
                .any(|it| (&it.person, &it.channel) == (&receipt.person, &receipt.channel))
            {
                latest.push(receipt);
            }
        }
        latest
    }

    /// A person's newest receipt.
    pub fn latest(alert: &Alert, person: &str) -> Option<Self> {
        alert.history.iter().rev().filter_map(Self::of).find(|it| it.person == person)
    }
}

/// FNV-1a, folded. It only has to tell the few recipients of one case apart.
fn short_hash(person: &str) -> String {
    let step = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    let hash = person.bytes().fold(0x811c_9dc5, step);
    format!("{:04x}", (hash >> 16) ^ (hash & 0xffff))
}

/// The low bits of a case's running number, which leaps after a restore.
pub fn short_number(alert_id: &str) -> Option<u64> {
    Some(alert_id.rsplit('-').next()?.parse::<u64>().ok()? & 0xff_ffff)
}

impl Notice {
    /// Names the case, the step and the person within the 15 bytes that Aliyun's calls carry.
    pub fn reference(&self) -> String {
        reference_of(&self.alert_id, self.step, &self.person)
    }
}

/// The [`Notice::reference`] of a step of a case and one of its recipients.
pub fn reference_of(alert_id: &str, step: u32, person: &str) -> String {
    format!("{:x}-{:x}-{}", short_number(alert_id).unwrap_or(0), step & 0xfff, short_hash(person))
}

impl crate::Alerts {
    /// The case and the person of a [`Notice::reference`].
    pub fn referred_to(&self, reference: &str) -> Option<(&Alert, &str)> {
        let (number, rest) = reference.split_once('-')?;
        let number = u64::from_str_radix(number, 16).ok()?;
        let hash = rest.split_once('-')?.1;
        let alert = self.iter().rev().find(|it| short_number(&it.alert_id) == Some(number))?;
        let told = alert.told.iter().find(|it| short_hash(&it.person) == hash)?;
        Some((alert, &told.person))
    }
}

/// A report that is repeated changes nothing.
pub fn record_report(cases: &mut Writer<'_>, at: At, report: &Report) -> Result<(), Refusal> {
    let Some((alert, person)) = cases.alerts.referred_to(&report.reference) else {
        return Err(Refusal::not_found("no notice has this reference"));
    };
    let (mut alert, person) = (alert.clone(), person.to_owned());
    let id = alert.alert_id.clone();
    // The key that was pressed says more than the status of its call.
    if let Some(answer) = report.answer {
        return crate::check_in::answer(
            cases,
            at,
            &id,
            &Answered { answer, person, via: report.via.clone() },
        );
    }
    let Some(status) = report.status else { return Ok(()) };
    let reason = messages::notice_receipt(&person, &report.via, status.as_str());
    let receipt = Receipt { person, channel: report.via.clone(), status };
    if !Receipt::of_round(&alert).contains(&receipt) {
        let line = cases.said(at, &alert, MACHINE, reason);
        alert.note(line);
        cases.keep_alert(alert);
        crate::unreachable::skip_unreachable(cases, at, &id);
    }
    Ok(())
}
