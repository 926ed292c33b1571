//! `--routing`: how the players get to their gateways, and to how many gateways a change then goes.

use generator::cluster::{Cluster, Gateway};
use generator::crowd::Options;
use generator::run::crowd::check_open_files;
use generator::run::servers;
use generator::wait::wait_until;
use generator::{Failure, Usage};
use harness::Process;
use std::process::Command;
use std::time::Duration;
use tokio::net::TcpStream;

const NGINX: &str = "/usr/sbin/nginx";

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Routing {
    /// Pages name their area, and move to the gateway that a welcome names
    Areas,
    /// Pages name their area to nginx, which chooses the gateway
    Nginx,
    /// Pages name no area, so neighbours use different gateways
    Scattered,
}

impl Routing {
    /// Adapts the crowd's `options`. Returns the load balancer, if there is one.
    pub async fn apply(self, cluster: &Cluster, options: &mut Options) -> Result<Option<Process>, Failure> {
        options.hides_areas = self == Self::Scattered;
        if self != Self::Nginx {
            return Ok(None);
        }

        // nginx has a socket to the page and one to the gateway.
        check_open_files(2 * u64::from(options.players))
            .map_err(|_| Usage("nginx needs two open files for each player: raise `ulimit -Hn`".to_owned()))?;

        let address = cluster.ports().spare()?;
        let servers = options.gateways.join("; server ");
        let connections = 2 * options.players + 2_048;
        let config = format!(
            "daemon off; master_process off; pid nginx.pid; error_log stderr;
            events {{ worker_connections {connections}; }}
            http {{
                access_log off;
                client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;
                map $http_upgrade $connection_upgrade {{ default upgrade; '' ''; }}
                upstream farm {{ hash $arg_area consistent; server {servers}; keepalive 64; }}
                server {{
                    listen {address};
                    location / {{
                        proxy_pass http://farm; proxy_http_version 1.1;
                        proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection $connection_upgrade;
                    }}
                }}
            }}"
        );
        std::fs::write(cluster.data().join("nginx.conf"), config)?;
        let mut nginx = Process::spawn(
            NGINX,
            Command::new(NGINX).args(["-e", "stderr", "-c", "nginx.conf", "-p"]).arg(cluster.data()),
        )?;
        wait_until("nginx listens", Duration::from_secs(20), async || {
            nginx.check_running()?;
            Ok(TcpStream::connect(address).await.is_ok())
        })
        .await?;

        options.gateways = [address.to_string()].into();
        options.is_pinned = true;
        Ok(Some(nginx))
    }
}

/// The changes that these gateways have received so far; `None` if their program does not count them.
pub async fn received_changes(gateways: &[Gateway]) -> Option<u64> {
    let mut total = 0;
    for gateway in gateways {
        let page = servers::page(&gateway.http).await.ok()?;
        total +=
            page.lines().find_map(|line| line.strip_prefix("icefarm_gateway_changes_total ")?.parse::<u64>().ok())?;
    }
    Some(total)
}
