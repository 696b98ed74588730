//! Reads another system's table of recipients.

use crate::messages;
use claims::Grant;
use formats::{Sheet, SheetError, Skipped};
use policies::Month;
use recognition::{
    FILE_BYTES_MAX, Glossary, PaymentColumn as Column, PaymentList, Standing, Unread,
};
use schema::Text;
use schema::identity::{CitizenNumber, scrub};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tonic::{Code, Status};

const ROWS_MAX: usize = 200_000;

#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Recipient {
    pub(super) key: String,
    pub(super) document: String,
    pub(super) name: String,
    pub(super) grant: Grant,
    pub(super) from: Option<Month>,
    pub(super) facts: Vec<(String, String)>,
}

/// Reads the table in a child process.
#[derive(Debug, Serialize, Deserialize)]
pub struct ReadRecipients {
    pub(super) facts: Vec<String>,
    pub(super) answers: Glossary,
}

impl jobs::Job for ReadRecipients {
    const NAME: &'static str = "read-recipients";
    type Output = Result<Table, Text>;

    fn run(self, mut files: Vec<Vec<u8>>) -> Self::Output {
        let table = read(&files.pop().unwrap_or_default(), &self.facts, &self.answers);
        table.map_err(|it| proto::text_of(&it))
    }
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Table {
    /// Each with its sheet and line.
    pub(super) rows: Vec<(String, Result<Recipient, Text>)>,
    pub(super) notes: Vec<Text>,
}

/// What the columns of one sheet are.
struct Columns<'a> {
    answers: &'a Glossary,
    read: BTreeMap<Column, usize>,
    /// Positions, with the headings.
    facts: Vec<(usize, String)>,
    unread: Vec<(usize, String, Unread)>,
    /// Left out by an answer about an earlier list, which cannot have meant this one's deaths and moves.
    ignored: Vec<(usize, String, Unread)>,
}

impl<'a> Columns<'a> {
    fn new(headings: &[String], facts: &[String], answers: &'a Glossary) -> Result<Self, Text> {
        let answer = |heading: &str| answers.choice(heading);
        let is_open = |heading: &String| {
            answer(heading).map_or(!facts.contains(heading), |it| it != "ignore")
        };
        let open: Vec<String> = headings
            .iter()
            .map(|it| if is_open(it) { it.clone() } else { String::new() })
            .collect();
        let read = PaymentList::Recipients.columns(&open, answers);
        if !read.contains_key(&Column::Key) && !read.contains_key(&Column::Number) {
            return Err(messages::recipient_column_missing());
        }
        let all = || headings.iter().cloned().enumerate();
        let unread = all().filter(|(at, it)| is_open(it) && !read.values().any(|it| it == at));
        let unread = unread.map(|(at, it)| (at, scrub(&it), Unread::new(&it))).collect();
        let facts = all().filter(|it| facts.contains(&it.1) && answer(&it.1).is_none()).collect();
        let ignored =
            all().filter(|it| answer(&it.1) == Some("ignore") && !answers.is_given(&it.1));
        let ignored = ignored.map(|(at, it)| (at, scrub(&it), Unread::new(&it))).collect();
        Ok(Self { answers, read, facts, unread, ignored })
    }

    /// A list of stops or deaths names no recipients, unless each row has its own state.
    fn check_titles<'t>(&self, mut titles: impl Iterator<Item = &'t str>) -> Result<(), Text> {
        match titles.find(|it| Standing::mentioned(it).iter().any(|it| !it.goes_on())) {
            Some(title) if !self.read.contains_key(&Column::State) => {
                Err(messages::recipients_title_says_stopped(scrub(title.trim())))
            }
            _ => Ok(()),
        }
    }
}

/// Reads every sheet. `facts` are the names of the policy's facts.
fn read(bytes: &[u8], facts: &[String], answers: &Glossary) -> Result<Table, Status> {
    let file = "the table";
    let too_large = || SheetError::TooLarge {
        file: file.to_owned(),
        reason: format!("has more than {} MiB or {ROWS_MAX} rows: split it", FILE_BYTES_MAX >> 20),
    };
    let invalid = |error: SheetError| proto::status(Code::InvalidArgument, scrubbed(error.text()));
    if bytes.len() > FILE_BYTES_MAX {
        return Err(invalid(too_large()));
    }
    let (mut table, mut headings) = (Table::default(), Vec::new());
    let each = |name: &str, sheet: Result<Sheet, Skipped>| {
        headings.extend(sheet.iter().flat_map(Sheet::headings).cloned());
        if let Err(cause) = sheet.map_err(Skipped::text).and_then(|it| {
            let columns = Columns::new(it.headings(), facts, answers)?;
            columns.check_titles(it.above().iter().map(String::as_str).chain([name]))?;
            table.add(name, &columns, it);
            Ok(())
        }) {
            table.notes.push(if name.is_empty() {
                messages::recipients_not_read(cause)
            } else {
                messages::recipient_sheet_not_read(name, cause)
            });
        }
        if table.rows.len() > ROWS_MAX { Err(too_large()) } else { Ok(()) }
    };
    let is_heading = |text: &str| {
        PaymentList::Recipients.column(text).is_some()
            || facts.iter().any(|it| it == text)
            || answers.choice(text).is_some()
    };
    Sheet::read_each(file, bytes, &is_heading, each).map_err(invalid)?;
    PaymentList::Recipients
        .check_answers(&headings, answers)
        .map_err(|it| proto::status(Code::InvalidArgument, it))?;
    table.notes.extend(answers.reminder(&headings));
    if table.rows.is_empty() {
        return Err(proto::status(
            Code::InvalidArgument,
            messages::no_recipients(Text::join(table.notes, "; ")),
        ));
    }
    table.refuse_repeats();
    Ok(table)
}

fn scrubbed(mut text: Text) -> Text {
    text.edit(&mut |it| *it = scrub(it));
    text
}

impl Table {
    fn add(&mut self, name: &str, columns: &Columns<'_>, mut sheet: Sheet) {
        let unread: Vec<&str> = columns.unread.iter().map(|it| it.1.as_str()).collect();
        while let Some(row) = sheet.next_record().filter(|_| self.rows.len() <= ROWS_MAX) {
            let (line, read) = match row {
                Ok((line, cells)) => (line, recipient(&sheet, columns, &cells)),
                Err(error) => (error.line, Err(error.reason)),
            };
            self.rows.push((format!("{name} {line}").trim().to_owned(), read.map_err(scrubbed)));
        }
        self.notes.extend(
            (!unread.is_empty()).then(|| messages::recipient_columns_not_read(unread.join(", "))),
        );
        self.notes.extend(sheet.notes());
    }

    /// Nobody can tell which of a person's rows is right.
    fn refuse_repeats(&mut self) {
        let mut places: BTreeMap<String, Vec<usize>> = BTreeMap::new();
        for (at, it) in
            self.rows.iter().enumerate().filter_map(|(at, row)| Some((at, row.1.as_ref().ok()?)))
        {
            let document =
                schema::identity::Document::parse(&it.document).map(|it| it.as_str().to_owned());
            let person = document.unwrap_or_else(|_| format!("{} {}", it.key, it.document));
            places.entry(person).or_default().push(at);
        }
        for at in places.into_values().filter(|it| it.len() > 1).flatten() {
            self.rows[at].1 = Err(messages::recipient_repeated());
        }
    }
}

fn recipient(sheet: &Sheet, columns: &Columns<'_>, cells: &[String]) -> Result<Recipient, Text> {
    let (mut found, cell) =
        (Recipient::default(), |at: usize| cells.get(at).map_or("", |it| it.trim()));
    let fen = |text: &str| {
        sheet
            .number(text.trim_end_matches("/月").trim_end_matches('元'))
            .and_then(|it| payouts::fen_of(&it))
    };
    for (column, at) in &columns.read {
        let (text, heading) = (cell(*at), &sheet.headings()[*at]);
        let month = || month(text).ok_or_else(|| messages::subsidy_month_invalid(text));
        match column {
            Column::Amount => {
                found.grant.fen =
                    Some(fen(text).ok_or_else(|| messages::recipient_amount_invalid(text))?);
            }
            Column::State
                if !Standing::of(heading, columns.answers.translate(heading, text))
                    .is_some_and(Standing::goes_on) =>
            {
                return Err(messages::recipient_not_active(text));
            }
            _ if text.is_empty() => {}
            Column::Key => text.clone_into(&mut found.key),
            // A disability certificate begins with the citizen number.
            Column::Number => {
                found.document = CitizenNumber::parse(text)
                    .map_or_else(|_| text.to_owned(), |it| it.as_str().to_owned());
            }
            Column::Name => text.clone_into(&mut found.name),
            Column::From => found.from = Some(month()?),
            Column::Until => found.grant.until = Some(month()?),
            _ => {}
        }
    }
    for (at, heading, unread) in &columns.unread {
        let text = cell(*at);
        let is_other_amount = unread.is_payment(text)
            && fen(text).is_some_and(|it| it != 0 && Some(it) != found.grant.fen);
        if is_other_amount || unread.could_end_benefit(text) {
            return Err(Unread::question(
                heading,
                if is_other_amount { "amount, until" } else { "state, until" },
            ));
        }
    }
    if let Some((_, heading, _)) =
        columns.ignored.iter().find(|it| it.2.could_end_residence(cell(it.0)))
    {
        return Err(Unread::question(heading, "state"));
    }
    let facts = columns.facts.iter().map(|(at, name)| (name.clone(), cell(*at).to_owned()));
    found.facts = facts.filter(|it| !it.1.is_empty()).collect();
    Ok(found)
}

/// `2027-03`, `2027年3月`, `202703` or a day. Not `2027.1`, which a spreadsheet also makes of October.
fn month(text: &str) -> Option<Month> {
    let days = ["", "-1", "1日", "01"].map(|day| formats::day_in(&format!("{text}{day}")));
    Month::parse(days.into_iter().flatten().next().filter(|_| !text.ends_with(".1"))?.get(..7)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TABLE: &str = "发放名册\n人员编号,金额（元）,截止月份,状态,起始月份,工资\na,\"1,200.5\",2027年3月,正常,2019-01,9元\n\
        b,100,202711,在保,,\nc,,,正常,,\nd,100,,停发,,\ne,100,,正常,,\ne,200,,正常,,\nf,1.005,,正常,,\ng,1,2027.1,正常,,\n合计,9,,,,\n";

    #[test]
    fn a_damaged_table_is_read_or_refused() {
        let any = |input: &[u8]| {
            read(input, &["工资".to_owned()], &Glossary::default())
                .map(drop)
                .map_err(|it| fuzz::at_the_door(it.message()))
        };
        fuzz::Target::new("recipients", any).taking([TABLE]).with_inputs(300).run();
    }

    #[test]
    fn an_unread_amount_or_state_holds_its_row_until_it_is_answered() {
        let text = "人员编号,发放标准,发放金额,另发款,家庭月人均收入,备注\na,100,100,,600,\nb,100,300,,600,\nc,100,100,50,600,\nd,100,100,,600,已故\n";
        let amounts = |answers: &[&str]| -> Vec<_> {
            let answers: Vec<String> = answers.iter().copied().map(str::to_owned).collect();
            read(text.as_bytes(), &[], &Glossary::new("", &answers).unwrap())
                .unwrap()
                .rows
                .into_iter()
                .map(|it| it.1.ok()?.grant.fen)
                .collect()
        };
        assert_eq!(amounts(&[]), [Some(10_000), None, None, None]);
        assert_eq!(
            amounts(&["发放金额=ignore", "另发款=ignore", "备注=ignore"]),
            [Some(10_000); 4]
        );
        assert!(
            read(text.as_bytes(), &[], &Glossary::new("", &["金额=ignore".to_owned()]).unwrap())
                .is_err()
        );
    }

    #[test]
    fn an_answer_hides_neither_a_later_death_nor_a_unit() {
        let earlier = Glossary::new("'备注' = 'ignore'", &[]).unwrap();
        let rows = read("人员编号,备注\na,50\nb,已死亡\n".as_bytes(), &[], &earlier).unwrap().rows;
        assert_eq!([rows[0].1.is_ok(), rows[1].1.is_ok()], [true, false]);
        let in_fen = Glossary::new("", &["金额(分)=amount".to_owned()]).unwrap();
        let refused = read("人员编号,金额(分)\na,10000\n".as_bytes(), &[], &in_fen).unwrap_err();
        assert!(refused.message().contains("not in yuan"), "{refused}");
    }

    #[test]
    fn a_list_of_stops_grants_nothing_unless_a_row_says_so() {
        let refused =
            read("高龄津贴停发名单\n人员编号,金额\na,100\n".as_bytes(), &[], &Glossary::default())
                .unwrap_err();
        assert!(refused.message().contains("停发名单"), "{refused}");
        for text in
            ["新增和停发名单\n人员编号,状态\na,正常\n", "高龄津贴发放名单\n人员编号,金额\na,100\n"]
        {
            assert!(
                read(text.as_bytes(), &[], &Glossary::default()).unwrap().rows[0].1.is_ok(),
                "{text}"
            );
        }
    }

    #[test]
    fn only_rows_that_leave_no_doubt_are_read() {
        let table = read(TABLE.as_bytes(), &["工资".to_owned()], &Glossary::default()).unwrap();
        let good: Vec<_> = table.rows.iter().filter_map(|it| it.1.as_ref().ok()).collect();
        let grants: Vec<_> =
            good.iter().map(|it| (it.grant.fen, it.grant.until, it.from, it.facts.len())).collect();
        assert_eq!(
            grants,
            [
                (Some(120_050), Month::new(2027, 3), None, 1),
                (Some(10_000), Month::new(2027, 11), None, 0)
            ]
        );
        assert_eq!(table.rows.len(), 8);
        assert!(table.notes[0].contains("起始月份"), "{:?}", table.notes);
    }
}
