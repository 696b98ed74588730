//! E-mail by SMTP (RFC 5321).

use crate::Edition;
use crate::message::webhook_id;
use crate::transport::{Failure, Outgoing, Transport};
use cases::{Notice, hears_the_minimum};
use config::outbox::{EmailSettings, SmtpSecurity};
use lettre::address::Envelope;
use lettre::message::{Attachment, Mailbox, MessageBuilder, MultiPart, SinglePart};
use lettre::transport::smtp::client::{Certificate, CertificateStore, Tls, TlsParameters};
use lettre::{Message, SmtpTransport, Transport as _};
use outgoing::read_secret;
use schema::identity::Identity;
use std::path::Path;
use std::time::Duration;

pub(crate) struct Email {
    smtp: SmtpTransport,
    address: String,
    from: Mailbox,
    staff: Option<Mailbox>,
}

impl Email {
    pub(crate) fn open(
        settings: &EmailSettings,
        ca_file: Option<&Path>,
        timeout: Duration,
        insecure: bool,
        secrets: crate::channel::Secrets<'_>,
    ) -> Result<Self, String> {
        let (host, port) = outgoing::host_and_port(&settings.address)?;
        let name = host.trim_matches(['[', ']']);
        let mut tls = TlsParameters::builder(name.to_owned());
        if let Some(file) = ca_file {
            let roots = Certificate::from_pem(read_secret(file)?.as_bytes())
                .map_err(|error| format!("ca_file: {error}"))?;
            tls = tls.certificate_store(CertificateStore::None).add_root_certificate(roots);
        }
        let tls = tls.build().map_err(|error| error.to_string())?;
        let tls = match settings.security {
            SmtpSecurity::StartTls => Tls::Required(tls),
            SmtpSecurity::Tls => Tls::Wrapper(tls),
            SmtpSecurity::None if insecure || outgoing::is_local(host) => Tls::None,
            SmtpSecurity::None => {
                return Err("a mail server on another machine needs TLS".to_owned());
            }
        };
        let mut smtp =
            SmtpTransport::builder_dangerous(name).port(port).tls(tls).timeout(Some(timeout));
        if let Some(file) = &settings.credentials {
            smtp = smtp.credentials(
                outgoing::parse_credentials(
                    file,
                    &secrets(file).map_err(|why| format!("credentials {why}"))?,
                )?
                .into(),
            );
        }
        let mailbox = |text: &str| {
            text.parse::<Mailbox>().map_err(|error| format!("mailbox {text:?}: {error}"))
        };
        let staff = settings.staff.as_deref().map(mailbox).transpose()?;
        let address = settings.address.clone();
        Ok(Self { smtp: smtp.build(), address, from: mailbox(&settings.from)?, staff })
    }

    fn mailbox(&self, notice: &Notice, recipient: &Identity) -> Option<Mailbox> {
        let shared = self.staff.clone().filter(|_| !hears_the_minimum(&notice.role, notice.level));
        recipient.email.parse().ok().or(shared)
    }
}

impl Transport for Email {
    fn address(&self) -> Option<String> {
        Some(self.address.clone())
    }

    fn reaches(&self, notice: &Notice, recipient: Option<&Identity>) -> bool {
        recipient.is_none_or(|recipient| self.mailbox(notice, recipient).is_some())
    }

    fn send(&self, outgoing: &Outgoing<'_>) -> Result<String, Failure> {
        let Outgoing { notice, content, recipient, .. } = *outgoing;
        let to = self
            .mailbox(notice, recipient)
            .ok_or_else(|| Failure::new("the vault gives no e-mail address".to_owned()))?;
        let id = webhook_id(&notice.notice_id);
        let message = self
            .builder(&id)
            .to(to)
            .subject(content.lines.lines().next().unwrap_or_default())
            .singlepart(SinglePart::plain(content.text()))
            .map_err(malformed)?;
        self.submit(message.envelope(), &message.formatted()).map(|()| id)
    }

    fn send_edition(&self, edition: &Edition, _: i64) -> Result<Vec<String>, Failure> {
        let id = webhook_id(&edition.file_name);
        let mut builder = self.builder(&id).subject(&edition.title);
        for mailbox in &edition.to {
            builder = builder.to(mailbox.parse().map_err(malformed)?);
        }
        let file = Attachment::new(edition.file_name.clone())
            .body(edition.bytes.clone(), edition.content_type.parse().map_err(malformed)?);
        let parts = MultiPart::mixed().singlepart(SinglePart::plain(edition.title.clone()));
        let message = builder.multipart(parts.singlepart(file)).map_err(malformed)?;
        let (content, recipients) = (message.formatted(), message.envelope().to());
        // One by one, because the library does not say whom the server refused.
        let mut refused = Vec::new();
        for to in recipients {
            let envelope = Envelope::new(Some(self.from.email.clone()), vec![to.clone()]);
            match self.submit(&envelope.map_err(malformed)?, &content) {
                Ok(()) => {}
                Err(failure) if refused.len() + 1 == recipients.len() => return Err(failure),
                Err(failure) => refused.push(format!("{to} ({})", failure.said)),
            }
        }
        Ok(refused)
    }
}

/// Whether a 5xx reply is about the recipient or the message. Its status (RFC 3463) decides, and its words only
/// without one. Providers also use 550 for limits on the sender, which pass.
fn is_final(reply: &str) -> bool {
    let reply = reply.to_lowercase();
    let is_status = |word: &&str| {
        let parts: Vec<&str> = word.split('.').collect();
        parts.len() == 3 && parts[0] == "5" && parts.iter().all(|it| it.parse::<u16>().is_ok())
    };
    let has = |signs: &[&str]| signs.iter().any(|sign| reply.contains(sign));
    match reply.split([' ', '#', '(', ')']).find(is_status) {
        Some("5.1.1" | "5.1.2" | "5.1.3" | "5.1.6" | "5.1.10" | "5.2.3" | "5.3.4") => true,
        Some(status) if status != "5.0.0" => status.starts_with("5.6."),
        _ => {
            has(&["unknown", "not found", "no such", "not exist", "too large"])
                && !has(&["sender", "client", "helo", "relay"])
        }
    }
}

fn malformed(error: impl std::fmt::Display) -> Failure {
    Failure::permanent(error.to_string())
}

impl Email {
    fn builder(&self, id: &str) -> MessageBuilder {
        let id = format!("<{id}@{}>", self.from.email.domain());
        Message::builder().from(self.from.clone()).message_id(Some(id))
    }

    fn submit(&self, envelope: &Envelope, content: &[u8]) -> Result<(), Failure> {
        let sent = self.smtp.send_raw(envelope, content).map(drop);
        sent.map_err(|error| match error.status().map(u16::from) {
            Some(code @ 530..=538) => {
                Failure::new(format!("the mail server answered {code}: check credentials"))
            }
            Some(code) => Failure {
                is_permanent: error.is_permanent() && is_final(&error.to_string()),
                ..Failure::new(format!("the mail server answered {code}"))
            },
            None if error.is_response() => {
                Failure::new("the mail server's response is not SMTP".to_owned())
            }
            None => Failure::new(error.to_string()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::is_final;

    #[test]
    fn the_status_of_a_refusal_outweighs_its_words() {
        for (reply, is_given_up) in [
            ("5.7.1 <unknown[127.0.0.1]>: Client host rejected: Access denied", false),
            ("5.1.8 <a@b>: Sender address rejected: Domain not found", false),
            ("5.1.1 <a@b>: Recipient address rejected", true),
            ("<unknown[10.5.1.1]>: Client host rejected", false),
            ("no such user", true),
        ] {
            assert_eq!(
                is_final(&format!("permanent error (550): {reply}")),
                is_given_up,
                "{reply}"
            );
        }
    }
}
