//! `hearth person reveal`, `set` and `reinstate`.

use crate::terminal::hidden::shown;
use crate::terminal::output::print_table;
use crate::terminal::output::{Failure, Format};
use clap::Args;
use client::rpc;
use client::{Client, people_client};
use proto::hearth::{CorrectRequest, RevealRequest, SetIdentityRequest};

#[derive(Clone, Debug, Args)]
pub(crate) struct SetArgs {
    /// The key of a resident or a relative, or a name on a duty roster
    key: String,
    /// The full name
    #[arg(long)]
    name: Option<String>,
    /// Up to four telephones, which replace the stored ones
    #[arg(long = "phone", value_name = "PHONE", value_delimiter = ',')]
    phones: Vec<String>,
    /// The e-mail address
    #[arg(long)]
    email: Option<String>,
    /// The citizen number, or the number of another document
    #[arg(long)]
    document: Option<String>,
    /// YYYY-MM-DD; by default that in the citizen number
    #[arg(long)]
    birth: Option<String>,
    /// The number of a bank card or account
    #[arg(long)]
    bank_account: Option<String>,
    /// The bank that holds the account; give it again with a new account
    #[arg(long)]
    bank: Option<String>,
}

pub(super) async fn set(client: &Client, args: SetArgs, format: Format) -> anyhow::Result<()> {
    let call = client.call(|channel| {
        let SetArgs { key, name, phones, email, document, birth, bank_account, bank } =
            args.clone();
        let request =
            SetIdentityRequest { key, name, phones, email, document, birth, bank_account, bank };
        async move { Ok(people_client(channel).set_identity(request).await?.into_inner()) }
    });
    let response = call.await?;
    for warning in &response.warnings {
        eprintln!("warning: {warning}");
    }
    print_table!(format, response => { key: args.key, log_index, });
    Ok(())
}

pub(super) async fn reinstate(
    client: &Client,
    key: &str,
    why: &str,
    format: Format,
) -> anyhow::Result<()> {
    let values = [("resident.status".to_owned(), "living".to_owned())].into();
    let request = &CorrectRequest { resident_key: key.to_owned(), values, reason: why.to_owned() };
    let record = rpc!(client, people_client.correct(request.clone())).await?;
    print_table!(format, record => { key: key, import: record.correction_id, });
    Ok(())
}

pub(super) async fn reveal(client: &Client, key: &str, format: Format) -> anyhow::Result<()> {
    let call = rpc!(client, people_client.reveal(RevealRequest { key: key.to_owned() }));
    let response = call.await?;
    if response.people.is_empty() {
        return Err(Failure::refused(format!("the identity vault has nothing of {key}")).into());
    }
    print_table!(format, for it in response.people.iter() => {
        key, relation, consent: (!it.relation.is_empty()).then_some(it.consent), name,
        phones: shown(&it.hidden, "phones", it.phones.join(" ")),
        email: shown(&it.hidden, "email", it.email.as_str()),
        document: shown(&it.hidden, "document", it.document.as_str()),
        birth: shown(&it.hidden, "birth", it.birth.as_str()),
        bank_account: shown(&it.hidden, "bank_account", it.bank_account.as_str()),
        bank: shown(&it.hidden, "bank_account", it.bank.as_str()),
        account_holder: shown(&it.hidden, "bank_account", it.account_holder.as_str()),
    });
    if response.left_out > 0 {
        eprintln!("{} more contacts: reveal them by their keys", response.left_out);
    }
    Ok(())
}
