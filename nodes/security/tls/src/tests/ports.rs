//! Ports for clients.

use super::*;
use crate::{Figures, Fingerprint, Mode, fetch_authority};

fn port(cluster: &Cluster, mode: Mode) -> Arc<Acceptor> {
    let names = ["hearth1.example".to_owned()];
    Arc::new(Acceptor::new(mode, &cluster.credentials, &names, Protocol::Http1).unwrap())
}

#[tokio::test]
async fn a_client_reaches_the_cluster_that_it_trusts_and_no_other() {
    let (own, other) = (Cluster::new("dev"), Cluster::new("other"));
    let acceptor = port(&own, Mode::On);
    let port = echo(&acceptor).await;
    for host in ["localhost", "127.0.0.1"] {
        let mut stream = client(&own.trust()).connect(host, port).await.unwrap();
        assert!(stream.is_encrypted() && is_answered(&mut stream).await);
    }

    let said = client(&other.trust()).connect("localhost", port).await.unwrap_err().to_string();
    let [shown, wanted] = [&own, &other].map(|each| each.authority.fingerprint().to_string());
    assert!(said.contains(&shown) && said.contains(&wanted), "{said}");
    assert!(said.contains("hearth1.example") && said.contains("another cluster"), "{said}");
    // Loopback goes by many addresses, and the certificate has one of them.
    let second = serve("127.0.0.2", Handshakes::new(Arc::clone(&acceptor))).await;
    let said = client(&own.trust()).connect("127.0.0.2", second).await.unwrap_err().to_string();
    assert!(said.contains("127.0.0.2") && said.contains("tls.names"), "{said}");

    // A newcomer knows the fingerprint alone.
    let fingerprint = own.authority.fingerprint();
    let fetched = fetch_authority("127.0.0.2", second, fingerprint).await.unwrap();
    assert_eq!(fetched, own.authority.certificates_pem());
    let wrong: Fingerprint = other.authority.fingerprint();
    assert!(fetch_authority("localhost", port, wrong).await.is_err());
    // The port hears of a refusal after the client has made it.
    let wanted = Figures { encrypted: 3, plain: 0, refused: 3 };
    let counted = async {
        while acceptor.figures() != wanted {
            tokio::task::yield_now().await;
        }
    };
    assert!(tokio::time::timeout(SOON, counted).await.is_ok(), "{:?}", acceptor.figures());
}

#[tokio::test]
async fn silent_clients_hold_up_nobody() {
    let cluster = Cluster::new("dev");
    let port = serve("127.0.0.1", Handshakes::at_most(2, port(&cluster, Mode::On))).await;
    let mut silent = tcp(port).await;
    let mut half_way = tcp(port).await;
    half_way.write_all(&[22, 3, 1]).await.unwrap();
    let client = client(&cluster.trust());
    let connecting = client.connect("localhost", port);
    let mut stream = tokio::time::timeout(SOON, connecting).await.unwrap().unwrap();
    assert!(is_answered(&mut stream).await);
    // There was room for two, so the oldest was given up.
    let closed = tokio::time::timeout(SOON, silent.read(&mut [0])).await.unwrap();
    assert!(matches!(closed, Ok(0) | Err(_)), "{closed:?}");
}

#[tokio::test]
async fn plain_text_gets_one_answer_that_says_what_is_wanted() {
    let cluster = Cluster::new("dev");
    let secure = echo(&port(&cluster, Mode::On)).await;
    let hello = b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 9000\r\n\r\n";
    for begins in [&hello[..], b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"] {
        let mut plain = tcp(secure).await;
        // More than is looked at: an answer must not be lost to what was not read.
        plain.write_all(&[begins, &[b'a'; 9_000]].concat()).await.unwrap();
        plain.shutdown().await.unwrap();
        let mut answer = Vec::new();
        tokio::time::timeout(SOON, plain.read_to_end(&mut answer)).await.unwrap().unwrap();
        let said = String::from_utf8_lossy(&answer);
        assert!(said.contains("this port takes TLS only: use https://"), "{said}");
        assert_eq!(said.starts_with("HTTP/1.1 400 "), begins == hello, "{said}");
    }

    // While a cluster changes over both are taken.
    let acceptor = port(&cluster, Mode::Transitional);
    let both = echo(&acceptor).await;
    let mut encrypted = client(&cluster.trust()).connect("localhost", both).await.unwrap();
    assert!(is_answered(&mut encrypted).await);
    assert!(is_answered(&mut Stream::Plain(tcp(both).await)).await);
    assert_eq!((acceptor.figures().encrypted, acceptor.figures().plain), (1, 1));
}

#[tokio::test]
async fn an_authority_with_domains_speaks_for_no_other_site() {
    let mut cluster = Cluster::new("dev");
    cluster.authority = Authority::create_within("dev", &["bureau.example".to_owned()]).unwrap();
    cluster.authority.write(&cluster.path).unwrap();
    assert!(cluster.credentials.read_again().unwrap());
    let named = |name: &str| {
        let names = [name.to_owned()];
        Acceptor::new(Mode::On, &cluster.credentials, &names, Protocol::Http2).map(drop)
    };
    named("hearth1.bureau.example").unwrap();
    named("10.0.0.1").unwrap();
    let said = named("bank.example").unwrap_err().to_string();
    assert!(said.contains("bank.example"), "{said}");
    assert!(named("no name").is_err());
}
