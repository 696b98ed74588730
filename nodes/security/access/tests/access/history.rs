//! Who saw whom, and who changed what: nothing is missing, and a changed line is found.

use crate::office::{Office, address, role};
use access::{AccessStep, Entry, Failure, PEOPLE_MAX, Seen, TABLE};
use ledger::{Chain, Misfit, ZERO};
use schema::table::Cell;
use schema::{Change, Changes};

fn rows(changes: &mut Changes) -> Vec<Vec<Cell>> {
    let rows = |change| match change {
        Change::Append { table, rows } if table.name == TABLE => rows.decoded().collect::<Vec<_>>(),
        other => panic!("{other:?}"),
    };
    changes.take().into_iter().flat_map(rows).collect()
}

fn follow(rows: &[Vec<Cell>]) -> Result<Chain, Misfit> {
    let mut chain = Chain::after(0, ZERO);
    for row in rows {
        let (entry, previous, hash) = Entry::of_row(row).unwrap();
        chain.take(entry.seq, "", &entry.content_digest(), &previous, &hash)?;
    }
    Ok(chain)
}

#[test]
fn every_look_and_every_step_is_chained() {
    let (mut office, chen) = Office::new();
    let wang = office.person(&chen, "wang", &[role("caseworker", "110105001")]);
    let failure = Failure { name: "li".to_owned(), from: address("10.0.0.9") };
    office.step(AccessStep::Fail(vec![failure])).unwrap();
    office
        .step(AccessStep::BreakGlass(wang.by.clone(), "r7".to_owned(), "老人摔倒".to_owned()))
        .unwrap();
    let caller = office.caller(&wang).unwrap();
    let seen = Seen { people: vec!["r7".to_owned()], rows: 1, ..caller.saw("portrait", "r7") };
    office.access.note(office.at, vec![seen], &mut office.changes).unwrap();
    let rows = rows(&mut office.changes);
    let (last, head) = office.access.head();
    follow(&rows).unwrap().ends_at(last, &head).unwrap();

    let lines = rows.iter().map(|row| {
        let seen = Entry::of_row(row).unwrap().0.seen;
        format!(
            "{} {} {} {} {}",
            seen.who,
            seen.role,
            seen.action,
            seen.people.join(" "),
            seen.came_from
        )
    });
    let lines: Vec<String> = lines.collect();
    assert_eq!(lines[0], "root@node-1  found  data folder");
    assert_eq!(lines[1], "chen owner sign_in  10.0.0.7");
    assert_eq!(lines[lines.len() - 3], "li  fail  10.0.0.9");
    assert_eq!(lines[lines.len() - 2], "wang caseworker break_glass r7 10.0.0.7");
    assert_eq!(lines[lines.len() - 1], "wang caseworker portrait r7 10.0.0.7");

    let mut forged = rows.clone();
    forged[3][2] = Cell::text("li");
    assert_eq!(follow(&forged).unwrap_err().seq, 4);
    let mut cut = rows;
    cut.remove(2);
    assert!(follow(&cut).unwrap_err().what.contains("entry 3 is missing"));
}

#[test]
fn what_is_too_long_for_an_entry_is_refused_before_anybody_sees_it() {
    let (mut office, chen) = Office::new();
    office.changes.take();
    let before = office.access.clone();
    let caller = office.caller(&chen).unwrap();
    let seen =
        |people| Seen { people: vec!["r1".to_owned(); people], ..caller.saw("query", "SELECT 1") };
    let refused =
        office.access.note(office.at, vec![seen(1), seen(PEOPLE_MAX + 1)], &mut office.changes);
    assert!(refused.unwrap_err().to_string().contains("write several"));
    assert!(office.access == before && office.changes.take().is_empty());
}

/// Neither a password's hash nor a token is in what is written down.
#[test]
fn no_secret_is_written_down() {
    let (mut office, chen) = Office::new();
    office.person(&chen, "wang", &[role("caseworker", "all")]);
    let written = format!("{:?}", office.changes.take());
    assert!(written.contains("set_password") && !written.contains("argon2"));
    assert!(!format!("{:?}", office.access.account("wang")).contains("argon2"));
}
