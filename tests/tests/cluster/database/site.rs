//! A node, a database and a player. The site remembers the player's claims, and compares the feed with them.

use cluster_tests::feed::events;
use cluster_tests::http_server::HttpServer;
use cluster_tests::{Api, Cluster, LONG, N1, Program, Size, must, until, workload};
use harness::Postgres;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs;
use std::time::{Duration, Instant};
use world::FieldId;

/// Leaves the processor to other tests while this one waits.
const CLAIM_INTERVAL: Duration = Duration::from_millis(200);
/// More than a test can claim before it times out.
const FIELDS: usize = 3_000;

pub struct Site {
    database: Postgres,
    cluster: Cluster,
    player: Api,
    land: Vec<FieldId>,
    claimed: usize,
}

/// Starts one node with two shards.
pub fn small_cluster(name: &str) -> Cluster {
    let mut cluster = Cluster::prepare(name, Size { nodes: 1, shards: 2 });
    cluster.found();
    must(fs::write(cluster.home(N1).join("live.toml"), "[http]\ncommands_per_s = 100000\nrequests_per_s = 100000\n"));
    cluster.run_nodes(&[N1]);
    cluster
}

impl Site {
    pub fn start(name: &str) -> Self {
        Self::new(small_cluster(name), must(Postgres::start()))
    }

    pub fn new(cluster: Cluster, database: Postgres) -> Self {
        let land = workload::land(cluster.operator().client().terrain(), FIELDS, workload::PER_CHUNK);
        Self { player: Api::enter(&cluster, N1, "sid"), database, cluster, land, claimed: 0 }
    }

    pub fn database(&self) -> &Postgres {
        &self.database
    }

    pub fn database_mut(&mut self) -> &mut Postgres {
        &mut self.database
    }

    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    pub fn cluster_mut(&mut self) -> &mut Cluster {
        &mut self.cluster
    }

    pub fn player(&self) -> &Api {
        &self.player
    }

    /// Starts a process on the database, and waits until it has logged `text`.
    pub fn process(&self, directory: &str, text: &str) -> Program {
        self.process_at(&self.database.url(), directory, text)
    }

    pub fn process_at(&self, url: &str, directory: &str, text: &str) -> Program {
        let process = self.cluster.cli().spawn(&format!("history --data {directory} --database {url}"));
        process.wait_stderr(text);
        process
    }

    pub fn holder(&self, directory: &str) -> Program {
        self.process(directory, "following the cluster")
    }

    pub fn standby(&self, directory: &str) -> Program {
        self.process(directory, "standing by")
    }

    pub fn holder_pid(&self) -> u32 {
        must(must(self.database.sql("SELECT holder_pid FROM icefarm.status")).parse())
    }

    /// Configures a webhook for all events in one directory.
    pub fn webhook(&self, directory: &str) -> HttpServer {
        let (folder, receiver) = (self.cluster.folder().join(directory), HttpServer::start());
        let (url, secret) = (&receiver.url, "QUJD".repeat(10));
        let entry = format!("[[webhook]]\nname = 'stats'\nurl = '{url}'\nsecret = 'whsec_{secret}'\nfrom = 'oldest'\n");
        must(fs::create_dir_all(&folder).and_then(|()| fs::write(folder.join("webhooks.toml"), entry)));
        receiver
    }

    /// Every claim must succeed at its first attempt.
    pub fn claim(&mut self, count: usize) {
        for field in &self.land[self.claimed..][..count] {
            let _ = self.player.command((field.x(), field.y()), "claim", &json!({})).expect(200);
        }
        self.claimed += count;
    }

    /// Sends more queries at once than a process has readers. Each must succeed at its first attempt.
    pub fn query_in_parallel(&self) {
        // Waits until the node knows the service.
        events(&self.cluster.cli(), "");

        std::thread::scope(|scope| {
            for _ in 0..12 {
                scope.spawn(|| self.player.get("/v1/events?player=sid&sync=true").expect(200));
            }
        });
    }

    /// Like [`until`], with a claim before each check.
    pub fn play_until(&mut self, condition: &str, mut check: impl FnMut(&Self) -> Result<(), String>) {
        let (mut due, mut result) = (Instant::now(), Ok(()));
        until(condition, LONG, || {
            if Instant::now() >= due {
                self.claim(1);
                result = check(self);
                due = Instant::now() + CLAIM_INTERVAL;
            }
            result.clone()
        });
    }

    /// Checks that the feed, the ranking and the SQL view have each claim once, and no gap. Returns the feed.
    pub fn assert_complete(&self) -> Vec<Value> {
        let (cli, mut found) = (self.cluster.cli(), Vec::<(u32, u32)>::new());
        let feed = events(&cli, "");
        for event in &feed {
            assert_eq!(event["type"], "claimed", "{event}");
            found.push(must(serde_json::from_value(event["field"].clone())));
        }

        let mut expected: Vec<_> = self.land[..self.claimed].iter().map(|field| (field.x(), field.y())).collect();
        expected.sort_unstable();
        found.sort_unstable();
        assert_eq!(found, expected);

        assert_eq!(cli.json("ranking land --timeout 60s", 0)["entries"][0]["score"], self.claimed);
        assert_eq!(must(self.database.sql("SELECT id FROM icefarm.events ORDER BY position")), ids(&feed).join("\n"));
        feed
    }
}

pub fn ids(events: &[Value]) -> Vec<&str> {
    events.iter().map(|event| event["id"].as_str().expect("an id")).collect()
}

/// The cursor after the last of `events`.
pub fn end_of(events: &[Value]) -> &str {
    events.last().and_then(|event| event["cursor"].as_str()).expect("an event with a cursor")
}

/// The events that a webhook's receiver has got, with repeats.
pub fn deliveries(receiver: &HttpServer) -> Vec<Value> {
    receiver.requests().iter().map(|it| must(serde_json::from_slice::<Value>(&it.body))["data"].take()).collect()
}

/// Waits until the receiver has got exactly the events of `feed`, at least once and in order.
pub fn await_deliveries(receiver: &HttpServer, feed: &[Value]) {
    until("the webhook has delivered the feed", LONG, || {
        let (delivered, mut seen) = (deliveries(receiver), BTreeSet::new());
        let distinct: Vec<_> = ids(&delivered).into_iter().filter(|id| seen.insert(*id)).collect();
        if distinct == ids(feed) { Ok(()) } else { Err(format!("{} of {} events", distinct.len(), feed.len())) }
    });
}
