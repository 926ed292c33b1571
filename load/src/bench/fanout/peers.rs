//! Debian's nats-server and nginx with Nchan. Like the gateway, they use every core, and neither compress nor log their messages.

use super::land::{Change, GROUPS, Schedule};
use super::{Contestant, nats};
use futures_util::stream::SplitSink;
use futures_util::{SinkExt, StreamExt};
use generator::Failure;
use generator::cluster::children;
use generator::protocol::dialer::Dialer;
use generator::protocol::socket::{Socket, connect_to};
use generator::wait::wait_until;
use harness::{Ports, Process, Signal, TempDir};
use std::net::SocketAddr;
use std::process::Command;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio_tungstenite::tungstenite::Message;

const NATS: &str = "/usr/sbin/nats-server";
const NGINX: &str = "/usr/sbin/nginx";
const TIMEOUT: Duration = Duration::from_secs(20);

/// A running peer.
pub struct Peer {
    host: String,
    is_nats: bool,
    process: Process,
    /// One for each group: Nchan binds a publisher's socket to a channel.
    publishers: Vec<SplitSink<Socket, Message>>,
    readers: JoinSet<usize>,
    _folder: TempDir,
    _ports: Ports,
}

impl Peer {
    /// Starts a peer with room for so many subscribers, and connects its publishers.
    pub async fn start(contestant: Contestant, sockets: u32) -> Result<Self, Failure> {
        let (folder, ports) = (TempDir::new(contestant.into())?, Ports::lease()?);
        let (address, is_nats) = (ports.spare()?, contestant == Contestant::Nats);
        let process = if is_nats {
            let config = folder.write("nats.conf", nats_config(address, ports.spare()?))?;
            Process::spawn(NATS, Command::new(NATS).arg("-c").arg(config))?
        } else {
            let config = folder.write("nginx.conf", nginx_config(address, sockets))?;
            let mut command = Command::new(NGINX);
            Process::spawn(NGINX, command.args(["-e", "stderr", "-p"]).arg(folder.path()).arg("-c").arg(config))?
        };

        let (host, publishers, readers) = (address.to_string(), Vec::new(), JoinSet::new());
        let mut peer = Self { host, is_nats, process, publishers, readers, _folder: folder, _ports: ports };
        wait_until("the peer listens", TIMEOUT, async || {
            peer.process.check_running()?;
            Ok(TcpStream::connect(address).await.is_ok())
        })
        .await?;

        for group in 0..GROUPS {
            let path = if is_nats { "/".to_owned() } else { format!("/pub/{group}") };
            let (mut publisher, replies) = connect_to(&Dialer::default(), &peer.host, &path).await?.split();
            if is_nats {
                publisher.send(Message::binary(nats::connect([]))).await?;
            }
            peer.publishers.push(publisher);
            // Nchan acknowledges each message, and would have to buffer what nobody reads.
            peer.readers.spawn_local(replies.count());
        }
        Ok(peer)
    }

    /// `host:port` of its WebSockets.
    pub fn host(&self) -> &str {
        &self.host
    }

    /// The server's process and its workers.
    pub fn pids(&self) -> Result<Vec<u32>, Failure> {
        let pid = self.process.pid();
        Ok(children(pid)?.into_iter().chain([pid]).collect())
    }

    pub async fn publish(&mut self, schedule: Schedule) -> Result<(), Failure> {
        let send = async |change: Change| {
            let payload = change.message()?;
            let bytes = if self.is_nats { nats::publish(change.group, &payload) } else { payload };
            Ok(self.publishers[change.group as usize].send(Message::binary(bytes)).await?)
        };
        schedule.run(send).await
    }
}

impl Drop for Peer {
    fn drop(&mut self) {
        // SIGKILL would leave nginx's workers behind.
        self.process.signal(Signal::TERM);
        let _ = self.process.wait(TIMEOUT);
    }
}

fn nats_config(websocket: SocketAddr, plain: SocketAddr) -> String {
    format!("listen: \"{plain}\"\nwebsocket {{ listen: \"{websocket}\", no_tls: true, compression: false }}\n")
}

fn nginx_config(address: SocketAddr, sockets: u32) -> String {
    let connections = sockets + 1_024;
    format!(
        "load_module /usr/lib/nginx/modules/ngx_nchan_module.so;
        daemon off;
        pid nginx.pid;
        error_log stderr;
        worker_processes auto;
        events {{ worker_connections {connections}; }}
        http {{
            access_log off;
            client_body_temp_path temp;
            fastcgi_temp_path temp;
            proxy_temp_path temp;
            scgi_temp_path temp;
            uwsgi_temp_path temp;
            server {{
                listen {address} reuseport;
                location ~ ^/pub/(.+)$ {{
                    nchan_publisher websocket;
                    nchan_channel_id $1;
                }}
                location ~ ^/sub/(.+)$ {{
                    nchan_subscriber websocket;
                    nchan_channel_id $1;
                    nchan_channel_id_split_delimiter ,;
                }}
            }}
        }}"
    )
}
