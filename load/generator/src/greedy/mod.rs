//! Clients beside a crowd that take all they can, as a script with a bug would. They run only against the generator's own cluster.
//!
//! | module | what it holds |
//! |---|---|
//! | `habits` | what each kind of client does |

mod habits;

use crate::Failure;
use crate::cluster::Cluster;
use crate::profile::GreedyProfile;
use habits::Clients;
use std::net::IpAddr;
use std::rc::Rc;
use std::thread::{self, JoinHandle};
use tokio::runtime::Builder;
use tokio::sync::oneshot;
use tokio::task::LocalSet;

/// The crowd's addresses. The default rate limits hold, so its players must not all share one.
pub fn crowd_sources() -> Vec<IpAddr> {
    (1..=250).map(|nth| [127, 0, 2, nth].into()).collect()
}

/// Restarts `cluster` with gateways that the greedy clients can fill.
pub fn limit_room(cluster: &mut Cluster, GreedyProfile { room, .. }: GreedyProfile) -> Result<(), Failure> {
    if room > 0 {
        cluster.restart_with(&format!("[http]\nsockets = {room}\nconnections = {room}\n"))?;
    }
    Ok(())
}

/// The greedy clients' thread. On the crowd's thread, their work would count as the servers' latency.
pub struct Greedy {
    stop: oneshot::Sender<()>,
    thread: JoinHandle<Vec<String>>,
}

impl Greedy {
    pub async fn start(profile: GreedyProfile, cluster: &Cluster, client: &client::Client) -> Result<Self, Failure> {
        let gateways = cluster.public_gateways(client).await?;
        let hosts = gateways.into_iter().map(|gateway| gateway.http).collect();
        let clients = Clients::new(hosts, client::Profile::load(&cluster.profile_file())?);
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let (stop, stopped) = oneshot::channel();

        let thread = thread::spawn(move || {
            let _context = runtime.enter();
            LocalSet::new().block_on(&runtime, async {
                let clients = Rc::new(clients);
                clients.spawn(profile);
                let _ = stopped.await;
                clients.summary()
            })
        });
        Ok(Self { stop, thread })
    }

    /// Prints what the clients have got, and whom `admin status` names.
    pub fn finish(self, cluster: &Cluster) -> Result<(), Failure> {
        drop(self.stop);
        for line in self.thread.join().map_err(|_| "a greedy client has panicked")? {
            eprintln!("     greedy {line}");
        }

        let status = cluster.run(&["admin", "status"]).unwrap_or_else(|warned| warned.to_string());
        for line in status.lines().filter(|line| line.contains("heavy callers")) {
            eprintln!("     status: {}", line.trim());
        }
        Ok(())
    }
}
