//! Callers who see a part of the data, and what is written down of who saw whom.

use std::sync::atomic::Ordering;

use arrow_flight::{
    FlightClient, Ticket,
    sql::client::{FlightSqlServiceClient, PreparedStatement},
};
use flight_client::Client;
use futures::TryStreamExt;
use schema::table::Cell;
use schema::{Class, civil};
use tonic::{Code, transport::Channel};
use warehouse::{Error, PURPOSE_HEADER, Sight, Visitor};

use crate::{fake_node::blank_row, running::*};

const STREETS: [&str; 2] = ["990101001", "990101002"];

fn of_street(at: usize) -> Sight {
    Sight { regions: Some(vec![STREETS[at].to_owned()]), ..Sight::all() }
}

impl Running {
    /// Lets somebody in by a token.
    fn admit(&self, token: &str, sight: Sight) {
        let visitor = Visitor { name: format!("holder of {token}"), sight };
        self.node.visitors.lock().insert(token.to_owned(), visitor);
    }

    /// One resident in each street.
    fn settle(&self) -> u64 {
        let mut last = 0;
        let mut write = |table: &str, columns: [(&str, &str); 2]| {
            let rows = (0..2).map(|at| {
                let table = civil::table(table).unwrap();
                let mut row = blank_row(table.name, &format!("{}{}", columns[0].1, at + 1));
                let value = match columns[1].1 {
                    "" => format!("{}001", STREETS[at]),
                    start => format!("{start}{}", at + 1),
                };
                row[table.position(columns[1].0).unwrap()] = Cell::Text(value);
                row
            });
            last = self.node.write(civil::table(table).unwrap(), rows.collect());
        };
        write("grid", [("grid_id", "g"), ("community", "")]);
        write("building", [("building_id", "b"), ("grid_id", "g")]);
        write("dwelling", [("dwelling_id", "d"), ("building_id", "b")]);
        write("household", [("household_id", "h"), ("dwelling_id", "d")]);
        write("resident", [("resident_key", "r"), ("household_id", "h")]);
        last
    }

    async fn sql_by(&self, token: &str) -> FlightSqlServiceClient<Channel> {
        let mut client = self.sql().await;
        client.set_token(token.to_owned());
        client
    }

    async fn plain_by(&self, token: &str) -> FlightClient {
        let mut client = self.plain().await;
        client.add_header("authorization", &format!("Bearer {token}")).unwrap();
        client
    }
}

async fn keys(client: &mut FlightSqlServiceClient<Channel>, sql: &str) -> Vec<String> {
    let info = client.execute(sql.to_owned(), None).await.unwrap();
    texts(&fetch(client, info).await.unwrap(), "resident_key")
}

async fn run(
    client: &mut FlightSqlServiceClient<Channel>,
    statement: &mut PreparedStatement<Channel>,
) -> Result<Vec<String>, Code> {
    let info = statement.execute().await.map_err(|error| code(error).0)?;
    let batches = fetch(client, info).await.map_err(|error| code(error).0)?;
    Ok(texts(&batches, "resident_key"))
}

#[tokio::test]
async fn a_caller_sees_their_street_by_every_way() {
    let running = start(false).await;
    running.settle();
    for (at, token) in ["of-li", "of-wang"].into_iter().enumerate() {
        running.admit(token, of_street(at));
        let own = [format!("r{}", at + 1)];
        let mut client = running.sql_by(token).await;
        for sql in [
            "SELECT * FROM resident",
            "SELECT resident_key FROM hearth.civil.resident WHERE resident_key LIKE 'r%'",
            "SELECT resident_key FROM v_portrait_head",
            "SELECT entity_key AS resident_key FROM feature_current WHERE view = 'activity'",
        ] {
            assert_eq!(keys(&mut client, sql).await, own, "{sql}");
        }
        let portraits = if at == 0 { vec!["r1".to_owned()] } else { Vec::new() };
        for sql in ["SELECT * FROM portrait('r1')", "SELECT p.* FROM civil.portrait('r1') AS p"] {
            assert_eq!(keys(&mut client, sql).await, portraits, "{sql}");
        }
        let mut plain = running.plain_by(token).await;
        let portrait = plain.do_get(Ticket::new("portrait:r1")).await;
        assert_eq!(portrait.err().map(|error| code(error).0), (at == 1).then_some(Code::NotFound));
        for ticket in ["history:sensor_event:0:1", "online:"] {
            let refused = plain.do_get(Ticket::new(ticket)).await.err().unwrap();
            assert_eq!(code(refused).0, Code::PermissionDenied, "{ticket}");
        }
        let refused = client.execute("EXPLAIN FROM resident".to_owned(), None).await.unwrap_err();
        assert_eq!(code(refused).0, Code::PermissionDenied);
        let listed: Vec<_> = plain.list_flights("").await.unwrap().try_collect().await.unwrap();
        assert!(listed.len() > civil::TABLES.len());
    }
    running.admit("of-chen", Sight { free_sql: false, ..Sight::all() });
    let mut client = running.sql_by("of-chen").await;
    for sql in ["SELECT count(*) FROM resident", "SELECT * FROM portrait('r1')"] {
        let info = client.execute(sql.to_owned(), None).await;
        let refused = match info {
            Ok(info) => fetch(&mut client, info).await.unwrap_err(),
            Err(refused) => refused,
        };
        let (code, said) = code(refused);
        assert!(code == Code::PermissionDenied && said.contains("hearth report list"), "{said}");
    }
    client.execute("SELECT 1".to_owned(), None).await.unwrap();
}

#[tokio::test]
async fn a_prepared_statement_has_the_rights_of_the_moment() {
    let running = start(false).await;
    running.settle();
    running.admit("of-li", of_street(0));
    let mut client = running.sql_by("of-li").await;
    let sql = "SELECT resident_key FROM resident";
    let mut statement = client.prepare(sql.to_owned(), None).await.unwrap();
    assert_eq!(run(&mut client, &mut statement).await, Ok(vec!["r1".to_owned()]));
    running.admit("of-li", of_street(1));
    assert_eq!(run(&mut client, &mut statement).await, Ok(vec!["r2".to_owned()]));
    running.admit("of-li", Sight::all());
    assert_eq!(run(&mut client, &mut statement).await.map(|keys| keys.len()), Ok(2));
    running.admit("of-li", Sight { class: Class::Internal, ..of_street(0) });
    let info = statement.execute().await.unwrap();
    let batches = fetch(&mut client, info).await.unwrap();
    assert_eq!(batches[0].column(0).null_count(), 1, "a key is personal");
    running.node.visitors.lock().clear();
    assert_eq!(run(&mut client, &mut statement).await, Err(Code::Unauthenticated));
}

#[tokio::test]
async fn who_saw_whom_is_written_down_before_the_rows_leave() {
    let running = start(false).await;
    running.settle();
    *running.node.seen.lock() = Some(Vec::new());
    running.admit("of-li", of_street(0));
    let mut client = running.sql_by("of-li").await;
    client.set_header(PURPOSE_HEADER, "home visit");
    keys(
        &mut client,
        "WITH a AS (SELECT resident_key AS k FROM resident) SELECT k AS resident_key FROM a",
    )
    .await;
    let seen = running.node.seen.lock().take().unwrap();
    assert_eq!(seen.len(), 1);
    assert_eq!((seen[0].who.as_str(), seen[0].purpose.as_str()), ("holder of of-li", "home visit"));
    assert_eq!((seen[0].action, seen[0].object.as_str()), ("query", STREETS[0]));
    assert_eq!(
        (&seen[0].tables[..], &seen[0].people[..]),
        (&["resident".to_owned()][..], &["r1".to_owned()][..])
    );
    *running.node.seen.lock() = Some(Vec::new());
    let mut all = running.sql_by("token-of-ada").await;
    let many = "SELECT 'p' || range % 25000 AS resident_key FROM range(200000)";
    assert_eq!(keys(&mut all, many).await.len(), 200_000);
    assert!(keys(&mut all, "SELECT resident_key FROM resident WHERE false").await.is_empty());
    let seen = running.node.seen.lock().take().unwrap();
    let people: Vec<usize> = seen.iter().map(|each| each.people.len()).collect();
    assert_eq!(people, [10_000, 10_000, 5_000, 1, 0]);
    assert_eq!(seen.iter().map(|each| each.rows).sum::<u64>(), 200_000);
    // Where nothing can be written down, nobody is shown.
    *running.node.seen.lock() = Some(Vec::new());
    running.node.is_full.store(true, Ordering::Release);
    let info = all.execute("SELECT resident_key FROM resident".to_owned(), None).await.unwrap();
    assert_eq!(code(fetch(&mut all, info).await.unwrap_err()).0, Code::Unavailable);
    let mut client: Client = running.client().await;
    client.sign_in("ada", "love").await.unwrap();
    assert!(matches!(client.portrait("r1").await, Err(Error::Unavailable(_))));
}
