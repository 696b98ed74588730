//! Nodes among themselves.

use std::time::Duration;

use rustls::pki_types::UnixTime;

use super::*;
use crate::credentials::server_name;
use crate::dial::Target;
use crate::{Mode, Node, Peers, node_name, peers};

fn node(cluster: &Cluster, mode: Mode, id: u64) -> Node {
    Peers::new(&cluster.credentials, mode).node(cluster.authority.cluster_id(), id).unwrap()
}

fn local(port: u16) -> Target {
    Target::new("127.0.0.1", port)
}

#[tokio::test]
async fn a_node_is_the_one_that_its_certificate_names() {
    let cluster = Cluster::new("dev");
    let (one, two) = (node(&cluster, Mode::On, 1), node(&cluster, Mode::On, 2));
    let dial = |to| {
        let one = one.clone();
        move |port| async move { one.connect(to, &local(port)).await }
    };
    let (accepted, connected) = meet(two.acceptor(), dial(2)).await;
    let (accepted, _connected) = (accepted.unwrap(), connected.unwrap());
    let caller = accepted.caller();
    two.check(&caller, Some(1), false).unwrap();
    let said = two.check(&caller, Some(3), false).unwrap_err().to_string();
    assert!(said.contains("not node 3") && said.contains("node-1.dev.hearth"), "{said}");
    assert!(two.check(&caller, None, false).is_err());
    let said = two.check(&caller, Some(1), true).unwrap_err().to_string();
    assert!(said.contains("node 1 has left"), "{said}");

    let (_, connected) = meet(two.acceptor(), dial(3)).await;
    let said = connected.unwrap_err().to_string();
    assert!(said.contains("node-3.dev.hearth") && said.contains("node-2.dev.hearth"), "{said}");
    assert!(said.contains("another node answers"), "{said}");
}

#[tokio::test]
async fn strangers_and_ended_certificates_are_refused_by_name() {
    let (own, other) = (Cluster::new("dev"), Cluster::new("other"));
    let two = node(&own, Mode::On, 2);
    let stranger = node(&other, Mode::On, 1);
    let (accepted, connected) =
        meet(two.acceptor(), |port| async move { stranger.connect(2, &local(port)).await }).await;
    assert!(accepted.is_err());
    let said = connected.unwrap_err().to_string();
    assert!(said.contains("another cluster") && said.contains("node-2.dev.hearth"), "{said}");

    // A client that does not care whom it meets: the port has to.
    let careless = |held: &Cluster, now| {
        let names = [node_name("dev", 1)];
        let mut config = peers::client(&held.credentials.held(), &names, now).unwrap();
        config.dangerous().set_certificate_verifier(own.trust().noting());
        move |port| async move {
            let name = server_name(&node_name("dev", 2)).unwrap();
            local(port).secure(name, Arc::new(config), "").await
        }
    };
    let (accepted, _) = meet(two.acceptor(), careless(&other, UnixTime::now())).await;
    let said = accepted.unwrap_err().to_string();
    assert!(said.contains(&other.authority.fingerprint().to_string()), "{said}");
    assert!(said.contains(&own.authority.fingerprint().to_string()), "{said}");

    let past = Duration::from_secs(UnixTime::now().as_secs() - 100 * 86_400);
    let past = UnixTime::since_unix_epoch(past);
    let (accepted, _) = meet(two.acceptor(), careless(&own, past)).await;
    let said = accepted.unwrap_err().to_string();
    assert!(said.contains("node-1.dev.hearth") && said.contains("ended 10 days ago"), "{said}");

    // And who has no certificate at all.
    let client = Connector::new(&own.trust(), Protocol::Http2).unwrap();
    let (accepted, _) =
        meet(two.acceptor(), |port| async move { client.connect("localhost", port).await }).await;
    assert!(accepted.is_err());
}

/// A port in plain text: it closes at what it does not know, as HTTP/2 does.
async fn released() -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        loop {
            let (mut tcp, _) = listener.accept().await.unwrap();
            let mut heard = [0; 5];
            tcp.read_exact(&mut heard).await.unwrap();
            let answer = if heard == *b"hello" { heard } else { [0, 0, 0, 4, 0] };
            tcp.write_all(&answer).await.unwrap();
        }
    });
    port
}

#[tokio::test]
async fn plain_text_is_spoken_only_while_a_cluster_changes_over() {
    let cluster = Cluster::new("dev");
    let plain = released().await;
    let changing = node(&cluster, Mode::Transitional, 1);
    let mut stream = changing.connect(2, &local(plain)).await.unwrap();
    assert!(!stream.is_encrypted() && is_answered(&mut stream).await);
    let strict = node(&cluster, Mode::On, 1);
    assert!(matches!(strict.connect(2, &local(plain)).await, Err(Error::NotTls(_))));

    // A wrong certificate is no reason to do without one.
    let other = Cluster::new("dev");
    let secure = echo(node(&other, Mode::Transitional, 2).acceptor()).await;
    assert!(matches!(changing.connect(2, &local(secure)).await, Err(Error::Handshake(_))));
    let secure = echo(node(&cluster, Mode::On, 2).acceptor()).await;
    assert!(changing.connect(2, &local(secure)).await.unwrap().is_encrypted());
}

#[test]
fn every_cluster_has_a_name_that_fits_into_certificates() {
    assert_eq!(node_name("district-1", 7), "node-7.district-1.hearth");
    for id in ["Dev", "a/b", "-a", &"a".repeat(64)] {
        let name = node_name(id, 1);
        server_name(&name).unwrap();
        assert!(name.starts_with("node-1.id-"), "{name}");
    }
    assert_ne!(node_name("A", 1), node_name("B", 1));
}
