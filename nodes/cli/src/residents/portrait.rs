//! `hearth portrait`: one resident as data or as a sheet to read and print, or the sheets of a list.

use crate::analytics::report::write;
use crate::analytics::sql;
use crate::args::Remote;
use crate::terminal::harmless::on_lines;
use crate::terminal::output::{Failure, Format, print_rows};
use crate::terminal::paging;
use clap::{Args, ValueEnum};
use client::rpc;
use client::{Client, people_client};
use portrait::{LISTED_MAX, Sheet};
use proto::hearth::{
    FindPeopleRequest, GetPortraitRequest, Person, PersonHome, PrintPortraitsRequest,
};
use reports::Language;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::time::Duration;

const PRINTED_WITHIN: Duration = Duration::from_mins(5);

#[derive(Debug, Args)]
pub(crate) struct PortraitArgs {
    /// The key of a resident, a home or a device; or what is known of somebody: a name, a citizen number, a
    /// telephone, an address
    #[arg(required_unless_present = "list", num_args = 1..)]
    resident: Vec<String>,
    /// With --as pdf: a file with up to 1,000 residents' keys, one a line, - for standard input. Each gets a page
    #[arg(long, value_name = "FILE", conflicts_with = "resident", requires = "form")]
    list: Option<PathBuf>,
    /// Renders a printable sheet instead of the raw data
    #[arg(long = "as", value_name = "FORM")]
    form: Option<Form>,
    /// zh or en
    #[arg(long, default_value = "zh")]
    language: String,
    /// With --as: the file, - for standard output
    #[arg(long, short, default_value = "-", requires = "form")]
    out: PathBuf,
    /// The maximum number of matching people to list; 0 for all
    #[arg(long, default_value_t = 20)]
    limit: u32,
    #[command(flatten)]
    remote: Remote,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Form {
    Text,
    Html,
    Pdf,
}

pub(crate) async fn run(args: PortraitArgs) -> anyhow::Result<()> {
    let PortraitArgs { resident, list, form, language, out, limit, remote } = args;
    if let Some(list) = list {
        if form != Some(Form::Pdf) {
            return Err(Failure::refused("--list makes one PDF: pass --as pdf").into());
        }
        let request = PrintPortraitsRequest { resident_keys: keys_in(&list)?, language };
        return write(&out, &printed(&remote.linearizable_client()?, &request).await?);
    }
    let language: Language = language.parse()?;
    let client = remote.linearizable_client()?;
    let Person { resident_key: key, home, .. } =
        one(&client, &resident.join(" "), limit, &remote).await?;
    let Some(form) = form else {
        let home = home.unwrap_or_default();
        let more = [("housemates", housemates(&home)), ("address", home.address)];
        return sql::portrait(&key, &more, &remote).await;
    };
    let sheet = sheet(&client, &key, language).await?;
    let bytes = match form {
        Form::Pdf => sheet.pdf()?,
        Form::Html => sheet.html().into_bytes(),
        Form::Text if out == Path::new("-") => on_lines(&sheet.text()).into_bytes(),
        Form::Text => sheet.text().into_bytes(),
    };
    write(&out, &bytes)
}

/// The first line may be the heading of `hearth sql --format csv`.
fn keys_in(list: &Path) -> anyhow::Result<Vec<String>> {
    let text = if list == Path::new("-") {
        std::io::read_to_string(std::io::stdin())
    } else {
        std::fs::read_to_string(list)
    };
    let text = text.map_err(|error| Failure::refused(format!("{}: {error}", list.display())))?;
    let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim);
    let keys = lines.filter(|line| !line.is_empty()).skip_while(|line| *line == "resident_key");
    Ok(keys.map(str::to_owned).collect())
}

async fn printed(client: &Client, request: &PrintPortraitsRequest) -> anyhow::Result<Vec<u8>> {
    let mut parts = rpc!(client, people_client.print_portraits(request), PRINTED_WITHIN).await?;
    let (mut bytes, mut left_out) = (Vec::new(), 0);
    while let Some(part) = parts.message().await? {
        bytes.extend(part.data);
        left_out += part.left_out;
    }
    if left_out > 0 {
        eprintln!("{left_out} of the list are unknown or not yours to see, and have no page");
    }
    Ok(bytes)
}

pub(crate) async fn sheet(client: &Client, key: &str, language: Language) -> anyhow::Result<Sheet> {
    let portrait = rpc!(
        client,
        people_client.get_portrait(GetPortraitRequest { resident_key: key.to_owned() })
    )
    .await?;
    Ok(Sheet::new(&portrait, language, &crate::terminal::zone::fetch(client).await?))
}

/// The one who is meant. Where several are, they are listed.
async fn one(client: &Client, words: &str, limit: u32, remote: &Remote) -> anyhow::Result<Person> {
    let (people, left_out) =
        paging::collect(client, limit, LISTED_MAX as u32, |channel, behind, limit| async move {
            let request = FindPeopleRequest { words: words.to_owned(), limit, behind };
            let page = people_client(channel).find(request).await?.into_inner();
            Ok((page.people, page.behind, page.left_out))
        })
        .await?;
    match people.as_slice() {
        [] => Err(Failure::refused(format!("nobody is known by {words:?}")).into()),
        [only] if left_out == 0 => Ok(only.clone()),
        several => {
            print_people(several, remote.format);
            let more = match left_out {
                0 => String::new(),
                _ => format!(", and there are {left_out} more (--limit 0 lists them all)"),
            };
            let said =
                format!("{} people are meant{more}: say one key, or more of them", several.len());
            Err(Failure::refused(said).into())
        }
    }
}

pub(crate) fn print_people(people: &[Person], format: Format) {
    let mut headings = vec![
        "resident",
        "name",
        "age",
        "street",
        "building",
        "unit",
        "room",
        "address",
        "housemates",
    ];
    let mut rows: Vec<_> = people.iter().map(row).collect();
    let mut homes = people.iter().filter_map(|it| it.home.as_ref());
    // An address says building, unit and room.
    if format == Format::Table && homes.all(|home| !home.address.is_empty()) {
        headings.drain(4..7);
        for row in &mut rows {
            row.drain(4..7);
        }
    }
    print_rows(format, &headings, &rows);
}

fn housemates(home: &PersonHome) -> String {
    portrait::occupants_text(&home.housemates, home.housemates_left_out)
}

fn row(of: &Person) -> Vec<Value> {
    let home = of.home.clone().unwrap_or_default();
    let PersonHome { street, building_id, unit, room, address, .. } = &home;
    vec![
        json!(of.resident_key),
        json!(of.name),
        json!(of.age),
        json!(street),
        json!(building_id),
        json!(unit),
        json!(room),
        json!(address),
        json!(housemates(&home)),
    ]
}
