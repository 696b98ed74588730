//! Starts nodes as processes, for tests and benchmarks.
#![allow(clippy::unwrap_used, reason = "a test may stop at once")]

use config::{Config, Member};
use std::fs::File;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;

/// The exit status for damaged data.
pub const DAMAGED: i32 = 5;

/// `HEARTH_BIN`, or the program of the same build profile as this test.
#[expect(clippy::disallowed_methods, reason = "which program is tested")]
pub fn program() -> PathBuf {
    // This test is in <profile>/build/<package>/<hash>/out.
    let beside = std::env::current_exe().unwrap().ancestors().nth(5).unwrap().join("hearth");
    let program = std::env::var_os("HEARTH_BIN").map_or(beside, PathBuf::from);
    assert!(program.is_file(), "{} is not built: run `make program`", program.display());
    program
}

/// Free ports that stay this process's, also while nothing listens on them. They are below the ephemeral ports, so
/// no connection takes one, and a UDP socket on the first keeps other tests away.
pub fn reserve_ports() -> Range<u16> {
    const BLOCK: u16 = 32;
    const BLOCKS: u32 = 300;
    let reserve = |number: u32| {
        let first = 10_000 + BLOCK * ((std::process::id() + number) % BLOCKS) as u16;
        let lock = UdpSocket::bind(("127.0.0.1", first)).ok()?;
        let is_free =
            (first..first + BLOCK).all(|port| TcpListener::bind(("127.0.0.1", port)).is_ok());
        is_free.then_some((first, lock))
    };
    let (first, lock) = (0..BLOCKS).find_map(reserve).unwrap();
    Box::leak(Box::new(lock));
    first..first + BLOCK
}

/// One reserved loopback port. Unlike a port of the system's choice, no other test takes it while its server is down.
pub fn reserve_address() -> SocketAddr {
    static UNUSED: Mutex<Range<u16>> = Mutex::new(0..0);
    let mut unused = UNUSED.lock().unwrap();
    if unused.is_empty() {
        *unused = reserve_ports();
    }
    (Ipv4Addr::LOCALHOST, unused.next().unwrap()).into()
}

/// Four reserved loopback ports in a row.
pub fn addresses() -> [SocketAddr; 4] {
    let first = reserve_ports().start;
    [0, 1, 2, 3].map(|offset| (Ipv4Addr::LOCALHOST, first + offset).into())
}

pub fn member(id: u64, addresses: [SocketAddr; 4]) -> Member {
    let [grpc, flight, raft, http] = addresses.map(|it| it.to_string());
    Member { id, grpc, flight, raft, http }
}

/// Members with the ids 1 to `count`, on reserved loopback ports.
pub fn members(count: u64) -> Vec<Member> {
    let mut ports = reserve_ports();
    let mut next = |_| SocketAddr::from((Ipv4Addr::LOCALHOST, ports.next().unwrap()));
    (1..=count).map(|id| member(id, std::array::from_fn(&mut next))).collect()
}

/// Writes `node.toml` into a folder, and returns its path.
pub fn write_config(home: &Path, config: &Config) -> PathBuf {
    std::fs::create_dir_all(home).unwrap();
    let file = home.join("node.toml");
    std::fs::write(&file, toml::to_string(config).unwrap()).unwrap();
    file
}

pub fn serve(config: &Path) -> Command {
    let mut command = Command::new(program());
    command.args(["serve", "--config"]).arg(config);
    command
}

/// A process. Dropping it kills it, as a power cut would.
#[derive(Debug)]
pub struct Running(pub Child);

impl Running {
    /// Its output is appended to `log`.
    pub fn spawn(command: &mut Command, log: &Path) -> Self {
        let log = File::options().create(true).append(true).open(log).unwrap();
        Self(
            command
                .stdin(Stdio::null())
                .stdout(log.try_clone().unwrap())
                .stderr(log)
                .spawn()
                .unwrap(),
        )
    }

    /// The exit status once it has ended, or -1 after a signal.
    pub fn exit_code(&mut self) -> Option<i32> {
        self.0.try_wait().unwrap().map(|status| status.code().unwrap_or(-1))
    }

    pub fn kill(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.kill();
    }
}

/// The ids of a process's children. A node's time and memory include theirs.
pub fn children(id: u32) -> Vec<u32> {
    let threads = std::fs::read_dir(format!("/proc/{id}/task")).into_iter().flatten().flatten();
    let lists = threads.filter_map(|it| std::fs::read_to_string(it.path().join("children")).ok());
    lists.collect::<String>().split_whitespace().filter_map(|it| it.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn ports_are_given_out_once() {
        let (first, second) = (super::reserve_ports(), super::reserve_ports());
        assert!(first.end <= second.start || second.end <= first.start);
    }
}
