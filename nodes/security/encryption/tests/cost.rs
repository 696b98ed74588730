//! What sealing costs. `cargo test --package encryption -- --ignored --nocapture`

use std::hint::black_box;
use std::io::Write as _;
use std::time::{Duration, Instant};

use encryption::{FrameSealer, KEY_BYTES, Keyring, Writer};

const MIB: usize = 1 << 20;
const ROUNDS: usize = 9;

/// The fastest of some rounds, since other work takes the cores meanwhile.
fn per_mib(bytes: usize, mut work: impl FnMut()) -> Duration {
    let times = (0..ROUNDS).map(|_| {
        let begun = Instant::now();
        work();
        begun.elapsed()
    });
    times.min().unwrap_or_default() * MIB as u32 / bytes as u32
}

#[test]
#[ignore = "a measurement, for an idle machine"]
fn what_a_mebibyte_costs() {
    let keyring = Keyring::new([(1, [7; KEY_BYTES])], 1).unwrap();
    let sealer = FrameSealer::new(keyring.clone());
    let content: Vec<u8> = (0..64 * MIB).map(|at| (at % 251) as u8).collect();
    for size in [200, 4 << 10, MIB] {
        let records = &content[..(8 * MIB / size) * size];
        let sealed: Vec<Vec<u8>> = {
            let key = sealer.key().unwrap().unwrap();
            records.chunks(size).map(|record| key.seal(b"place", record).unwrap()).collect()
        };
        let seal = per_mib(records.len(), || {
            let key = sealer.key().unwrap().unwrap();
            for record in records.chunks(size) {
                black_box(key.seal(b"place", record).unwrap());
            }
        });
        let open = per_mib(records.len(), || {
            for frame in &sealed {
                black_box(keyring.open_frame(b"place", frame).unwrap());
            }
        });
        println!("log, records of {size} bytes: seal {seal:?}, open {open:?} for a MiB");
    }
    for (name, keyring) in [("plain", None), ("sealed", Some(&keyring))] {
        let time = per_mib(content.len(), || {
            let mut writer = Writer::new(std::io::sink(), keyring, "cost").unwrap();
            writer.write_all(&content).unwrap();
            writer.finish().unwrap();
        });
        println!("file, {name}: {time:?} for a MiB");
    }
}
