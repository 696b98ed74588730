//! A receiver of notices that answers as it is told and remembers what came.

use config::OutboxSettings;
use parking_lot::Mutex;
use serde_json::Value;
use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::time::Instant;
use tempfile::TempDir;

/// One notice that came.
#[derive(Clone, Debug)]
pub(crate) struct Call {
    pub(crate) at: Instant,
    pub(crate) headers: BTreeMap<String, String>,
    pub(crate) notice: Value,
}

type Calls = Arc<Mutex<Vec<Call>>>;

#[derive(Debug)]
pub(crate) struct Receiver {
    dir: TempDir,
    port: u16,
    calls: Calls,
}

impl Receiver {
    /// Answers each call with a status line and headers, by how many came before it.
    pub(crate) fn answering(answer: impl Fn(usize) -> &'static str + Send + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let calls = Calls::default();
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("key"), format!("whsec_{}", "A".repeat(32))).unwrap();
        let known = Arc::clone(&calls);
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                // A caller that hangs up has said nothing.
                let _ = serve(stream, &known, &answer);
            }
        });
        Self { dir, port, calls }
    }

    pub(crate) fn settings(&self) -> OutboxSettings {
        OutboxSettings {
            webhook: Some(format!("http://127.0.0.1:{}/", self.port)),
            secret_file: Some(self.dir.path().join("key")),
            ..OutboxSettings::default()
        }
    }

    pub(crate) fn calls(&self) -> Vec<Call> {
        self.calls.lock().clone()
    }
}

fn serve(stream: TcpStream, calls: &Calls, answer: impl Fn(usize) -> &'static str) -> Option<()> {
    let mut reader = BufReader::new(stream);
    let mut headers = BTreeMap::new();
    loop {
        let mut line = String::new();
        reader.read_line(&mut line).ok()?;
        if line.trim().is_empty() {
            break;
        }
        if let Some((name, value)) = line.split_once(':') {
            headers.insert(name.to_ascii_lowercase(), value.trim().to_owned());
        }
    }
    let mut body = vec![0; headers.get("content-length")?.parse().ok()?];
    reader.read_exact(&mut body).ok()?;
    let notice = serde_json::from_slice(&body).ok()?;
    let before = {
        let mut calls = calls.lock();
        calls.push(Call { at: Instant::now(), headers, notice });
        calls.len() - 1
    };
    let head = answer(before);
    let text = format!("HTTP/1.1 {head}\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
    reader.get_mut().write_all(text.as_bytes()).ok()
}
