//! `hearth demo --city`: three districts, a city on DuckDB and the same city on Ballista, with TLS and sign-in.

use super::ballista::{self, Ballista};
use super::demo::{DemoArgs, step};
use super::simulate::write_district;
use crate::operations::dev::{DevArgs, DevCluster};
use crate::signals::told_to_stop;
use crate::terminal::output::Failure;
use config::data_dir::{FIRST_PASSWORD, OWNER};
use futures::future::try_join_all;
use replica::clock::now_us;
use schema::regions::full_region_code;
use simulate::{FIRST_DISTRICT, Plan};
use std::fs::File;
use std::io::{Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tokio::process::Command;
use warehouse::city::{MANIFEST, Manifest};

/// The code and the older residents of each district.
const DISTRICTS: [(u32, u32); 3] =
    [(FIRST_DISTRICT, 700), (FIRST_DISTRICT + 1, 500), (FIRST_DISTRICT + 2, 600)];
/// Ports from one cluster to the next. The two cities come first, then the districts, then Ballista.
const PORT_STEP: u16 = 5;
const CLUSTERS: u16 = 5;
const PUBLISH_EVERY_S: u64 = 300;
const SHOWN_WITHIN: Duration = Duration::from_mins(2);
const POLL: Duration = Duration::from_millis(200);
const QUESTION: &str = "SELECT district, count(*) AS residents FROM resident WHERE status = 'living' GROUP BY district ORDER BY district";
const REPORT: [&str; 7] = ["report", "render", "elder-pyramid", "--as", "csv", "--out", "-"];

/// The processes that have been started so far.
#[derive(Default)]
struct Running {
    clusters: Vec<DevCluster>,
    ballista: Ballista,
}

/// A cluster of one node.
struct Site {
    name: String,
    dir: PathBuf,
    http: String,
}

pub(super) async fn run(args: &DemoArgs) -> anyhow::Result<()> {
    let mut running = Running::default();
    let told = told_to_stop();
    let outcome = tokio::select! {
        outcome = Box::pin(running.tour(args)) => outcome,
        () = told => args.interrupted(),
    };
    futures::future::join_all(running.clusters.into_iter().map(DevCluster::stop)).await;
    running.ballista.stop().await;
    outcome
}

impl Running {
    async fn tour(&mut self, args: &DemoArgs) -> anyhow::Result<()> {
        if args.base_port.checked_add(CLUSTERS * PORT_STEP + ballista::PORTS).is_none() {
            return Err(Failure::usage("--base-port leaves no room for a city's ports").into());
        }
        let bucket = std::path::absolute(args.dir.join("bucket"))?;
        std::fs::create_dir_all(&bucket)?;
        let engine = self.start_engine(args).await?;

        step("three districts and their city, each a cluster of one node");
        let codes = DISTRICTS.map(|(code, _)| code.to_string());
        let endpoint = format!("[endpoint]\ndistricts = {codes:?}\npoll_seconds = 1");
        let mut sections = vec![(0, "city".to_owned(), endpoint.clone())];
        if let Some(engine) = engine {
            sections.push((
                1,
                "city-ballista".to_owned(),
                format!("{endpoint}\nengine = {engine:?}"),
            ));
        }
        let cities = sections.len();
        let key_file = write_key(&args.dir)?;
        for (place, code) in (2..).zip(&codes) {
            sections.push((place, code.clone(), publishing(code, &codes, &key_file)));
        }
        let starts = sections.into_iter().map(|section| start(args, &bucket, section));
        let (clusters, sites): (Vec<_>, Vec<_>) = try_join_all(starts).await?.into_iter().unzip();
        self.clusters = clusters;
        let (cities, districts) = sites.split_at(cities);

        step("each district is simulated, loaded and published");
        let loads = districts.iter().zip(DISTRICTS).map(|(site, size)| site.fill(size, args.seed));
        try_join_all(loads).await?;
        for city in cities {
            city.wait_shown(&bucket, districts).await?;
        }
        step("how fresh each district is");
        cities[0].show(&["sql", "FROM district_status"]).await?;
        for city in cities {
            step(&format!("SQL and a report over all districts at {}", city.name));
            for words in [&["sql", QUESTION][..], &REPORT] {
                match city.show(words).await {
                    // An unoptimised Ballista can be too slow on a busy machine, and the rest still works.
                    Err(error) if !args.once => eprintln!("{error}"),
                    shown => shown?,
                }
            }
        }
        self.where_to_look(&sites, &bucket);
        if !args.once {
            println!("\nThe city runs until you stop this with Ctrl-C.");
            std::future::pending::<()>().await;
        }
        Ok(())
    }

    /// The scheduler's address, if Ballista is installed.
    async fn start_engine(&mut self, args: &DemoArgs) -> anyhow::Result<Option<String>> {
        step("a Ballista scheduler and two executors");
        if !ballista::is_installed(&args.ballista) {
            println!(
                "  {} does not have them, so the city runs on DuckDB alone.\n  \
                 deploy/ballista/build compiles them; --ballista names another folder.",
                args.ballista.display()
            );
            return Ok(None);
        }
        let (dir, port) = (args.dir.join("ballista"), args.base_port + CLUSTERS * PORT_STEP);
        let address = self.ballista.start(&args.ballista, &dir, port).await?;
        println!("  scheduler {address}, logs in {}", dir.display());
        Ok(Some(address))
    }

    fn where_to_look(&self, sites: &[Site], bucket: &Path) {
        step("where to look");
        for Site { name, dir, http } in sites {
            let login = dir.join("login.toml");
            println!("  {name:<14} https://{http}/   HEARTH_LOGIN={}", login.display());
        }
        println!(
            "  console        sign in as {OWNER}; the password is in node1/{FIRST_PASSWORD} beside login.toml"
        );
        println!("  bucket         {}", bucket.display());
        println!(
            "  try            at a city: hearth report list; hearth report render service-use; hearth sql 'SHOW TABLES'"
        );
        println!("                 at a district: hearth city publish; hearth city status");
        if let [_, executors @ ..] = self.ballista.process_ids().as_slice() {
            println!(
                "  executors      processes {}: kill one during a query",
                executors.join(" and ")
            );
        }
    }
}

/// The key that the districts share to find people who are paid twice, and to hand residents over.
fn write_key(dir: &Path) -> anyhow::Result<PathBuf> {
    let (path, mut key) = (std::path::absolute(dir.join("city.key"))?, [0; 32]);
    File::open("/dev/urandom")?.read_exact(&mut key)?;
    let mut file = encryption::private_file().write(true).create_new(true).open(&path)?;
    writeln!(file, "{}", schema::hex::encode(&key))?;
    Ok(path)
}

/// A district's text below `[city]`.
fn publishing(code: &str, codes: &[String], key_file: &Path) -> String {
    let peers: Vec<&String> = codes.iter().filter(|other| *other != code).collect();
    let key_file = toml::Value::from(key_file.to_string_lossy().into_owned());
    format!(
        "[publish]\ndistrict = {code:?}\nclass = 'sensitive'\nevery_seconds = {PUBLISH_EVERY_S}\n\
         key_file = {key_file}\npeers = {peers:?}\npoll_seconds = 1"
    )
}

/// Starts a cluster at its place among the ports, with this text below `[city]`.
async fn start(
    args: &DemoArgs,
    bucket: &Path,
    (place, name, section): (u16, String, String),
) -> anyhow::Result<(DevCluster, Site)> {
    let (dir, port) = (args.dir.join(&name), args.base_port + place * PORT_STEP);
    let city = config::City { dir: Some(bucket.to_owned()), ..toml::from_str(&section)? };
    let bare = city.endpoint.is_some();
    let dev = DevArgs {
        secure: true,
        bare,
        city: Box::new(city),
        ..DevArgs::local(1, dir.clone(), port)
    };
    let cluster = Box::pin(DevCluster::start(&dev)).await?;
    let http = cluster.members().map(|member| member.http.as_str()).collect();
    println!("  {name}: gRPC {}", cluster.addresses());
    Ok((cluster, Site { name, dir, http }))
}

impl Site {
    /// Runs a command of this program as the owner. Returns its output and its warnings.
    async fn command(&self, words: &[&str]) -> anyhow::Result<(String, String)> {
        let mut command = Command::new(std::env::current_exe()?);
        for other_cluster in ["HEARTH_ADDR", "HEARTH_CA", "HEARTH_TOKEN"] {
            command.env_remove(other_cluster);
        }
        command.env("HEARTH_LOGIN", self.dir.join("login.toml")).args(words).kill_on_drop(true);
        let ended = command.output().await?;
        let warnings = String::from_utf8_lossy(&ended.stderr).into_owned();
        anyhow::ensure!(ended.status.success(), "{}: {}", self.name, warnings.trim());
        Ok((String::from_utf8_lossy(&ended.stdout).into_owned(), warnings))
    }

    /// Prints a command as a user would type it, and what it prints.
    async fn show(&self, words: &[&str]) -> anyhow::Result<()> {
        let quoted = |word: &&str| {
            if word.contains(' ') { format!("\"{word}\"") } else { (*word).to_owned() }
        };
        println!("$ hearth {}", words.iter().map(quoted).collect::<Vec<_>>().join(" "));
        let (output, warnings) = self.command(words).await?;
        print!("{warnings}{output}");
        Ok(())
    }

    async fn fill(&self, (district, people): (u32, u32), seed: u64) -> anyhow::Result<()> {
        let seed = seed.wrapping_add(u64::from(district - FIRST_DISTRICT));
        let plan = Plan { district, people, days: 0, seed, miniature: true, ..Plan::default() };
        let (plan, files) = (plan.until(Plan::date_at(now_us())), self.dir.join("district"));
        write_district(&plan, &files)?;
        self.command(&["load", &files.to_string_lossy()]).await?;
        self.command(&["city", "publish"]).await?;
        println!("  {}: {people} older residents and their families", self.name);
        Ok(())
    }

    /// Waits until this city shows what the districts have published by now.
    async fn wait_shown(&self, bucket: &Path, districts: &[Self]) -> anyhow::Result<()> {
        let begun = Instant::now();
        for district in districts {
            let code = full_region_code(&district.name);
            let manifest = std::fs::read(bucket.join(Manifest::path(&code, MANIFEST)))?;
            let index = Manifest::parse(&manifest, &code)?.log_index;
            let sql = format!(
                "SELECT district FROM district_status WHERE district = '{code}' AND log_index >= {index}"
            );
            while !self.command(&["sql", &sql]).await?.0.contains(&code) {
                let log = self.dir.join("node1/node.log");
                let (name, log) = (&self.name, log.display());
                anyhow::ensure!(begun.elapsed() < SHOWN_WITHIN, "{name} lacks {code}: see {log}");
                tokio::time::sleep(POLL).await;
            }
        }
        Ok(())
    }
}
