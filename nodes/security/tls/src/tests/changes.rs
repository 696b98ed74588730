//! Certificates and authorities that change under open connections.

use std::fs;
use std::time::Duration;

use pem::Pem;
use rustls::pki_types::UnixTime;

use super::*;
use crate::dial::Target;
use crate::issuer::{Issuer, Purpose};
use crate::renewed::Renewed;
use crate::{Mode, Peers, SiteFiles};

fn after(days: u64) -> UnixTime {
    let now = Duration::from_secs(UnixTime::now().as_secs());
    UnixTime::since_unix_epoch(now + Duration::from_hours(24 * days))
}

#[tokio::test]
async fn a_certificate_is_renewed_long_before_its_end() {
    let cluster = Cluster::new("dev");
    let names = ["localhost".to_owned()];
    let configs = Renewed::new(&cluster.credentials, move |held, now| {
        held.certificate(&names, Purpose::Port, now)
    });
    let configs = configs.unwrap();
    let first = configs.config();
    assert!(Arc::ptr_eq(&first, &configs.config_at(after(29))));
    let second = configs.config_at(after(31));
    assert_ne!(first.cert[0], second.cert[0]);
    // The clock was a month ahead, and is right again: the certificate is in force all the same.
    assert_eq!(second.cert[0], configs.config().cert[0]);
    // One that was made three years ahead is not.
    let third = configs.config_at(after(3 * 365));
    assert_ne!(third.cert[0], configs.config().cert[0]);
}

#[tokio::test]
async fn an_authority_changes_under_open_connections() {
    let mut cluster = Cluster::new("dev");
    let old = cluster.trust();
    let names = ["hearth1.example".to_owned()];
    let acceptor = Acceptor::new(Mode::On, &cluster.credentials, &names, Protocol::Http1).unwrap();
    let port = echo(&Arc::new(acceptor)).await;
    let mut begun = client(&old).connect("localhost", port).await.unwrap();
    assert!(is_answered(&mut begun).await);

    // One node has the new file, another one not yet.
    let late = open(&cluster.path);
    assert!(!cluster.credentials.read_again().unwrap());
    cluster.authority.add_authority(&[]).unwrap();
    cluster.authority.write(&cluster.path).unwrap();
    assert!(cluster.credentials.read_again().unwrap());
    let [early, late] = [&cluster.credentials, &late]
        .map(|each| Peers::new(each, Mode::On).node("dev", 1).unwrap());
    for (from, to) in [(&early, &late), (&late, &early)] {
        let port = echo(to.acceptor()).await;
        let mut stream = from.connect(1, &Target::new("127.0.0.1", port)).await.unwrap();
        assert!(is_answered(&mut stream).await);
    }

    cluster.authority.drop_older_authorities();
    let new = cluster.trust();
    for trust in [&old, &new] {
        let mut stream = client(trust).connect("localhost", port).await.unwrap();
        assert!(is_answered(&mut stream).await);
    }
    cluster.authority.write(&cluster.path).unwrap();
    assert!(cluster.credentials.read_again().unwrap());
    assert!(client(&old).connect("localhost", port).await.is_err());
    assert!(is_answered(&mut client(&new).connect("localhost", port).await.unwrap()).await);
    assert!(is_answered(&mut begun).await);
}

#[tokio::test]
async fn a_bad_certificate_of_the_site_leaves_the_old_one_in_use() {
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str| folder.path().join(name);
    let files =
        SiteFiles { cert_file: file("cert"), key_file: file("key"), ca_file: Some(file("ca")) };
    let site = Issuer::create("site", &[], UnixTime::now()).unwrap();
    let pem = |tag: &str, der: &[u8]| pem::encode(&Pem::new(tag, der));
    let ca = pem("CERTIFICATE", &site.certificate);
    fs::write(file("ca"), &ca).unwrap();
    let put = |name: &str, purpose, now, with_key: bool| {
        let (certificate, key) = site.leaf("site", &[name.to_owned()], purpose, now).unwrap();
        fs::write(&files.cert_file, pem("CERTIFICATE", &certificate)).unwrap();
        if with_key {
            fs::write(&files.key_file, pem("PRIVATE KEY", key.secret_der())).unwrap();
        }
    };
    put("localhost", Purpose::Port, UnixTime::now(), true);
    let credentials = Credentials::open(Source::Site(files.clone())).unwrap();
    let acceptor = Acceptor::new(Mode::On, &credentials, &[], Protocol::Http1).unwrap();
    let port = echo(&Arc::new(acceptor)).await;
    let client = client(&Trust::from_file(&file("ca")).unwrap());
    assert!(is_answered(&mut client.connect("localhost", port).await.unwrap()).await);

    put("node-1.dev.hearth", Purpose::Node, UnixTime::now(), false);
    let said = credentials.read_again().unwrap_err().to_string();
    assert!(said.contains("key: it is not the key of"), "{said}");
    let long_ago = UnixTime::since_unix_epoch(Duration::from_hours(24));
    put("node-1.dev.hearth", Purpose::Node, long_ago, true);
    let said = credentials.read_again().unwrap_err().to_string();
    assert!(said.contains("cert: ") && said.contains("expired"), "{said}");
    assert!(is_answered(&mut client.connect("localhost", port).await.unwrap()).await);

    let peers = Peers::new(&credentials, Mode::On);
    let said = peers.node("dev", 1).unwrap_err().to_string();
    assert!(said.contains("node-1.dev.hearth") && said.contains("localhost"), "{said}");
    put("node-1.dev.hearth", Purpose::Node, UnixTime::now(), true);
    assert!(credentials.read_again().unwrap());
    peers.node("dev", 1).unwrap();
    assert!(client.connect("localhost", port).await.is_err());
}
