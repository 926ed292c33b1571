//! Runs the recipes of "A load balancer" in `docs/operations.md` as they are printed, before two standalone gateways of which one fails.

use cluster_tests::viewer::Viewer;
use cluster_tests::{Cluster, LONG, Program, Signal, Size, StandaloneGateway, must, until};
use socket2::{Domain, Socket, Type};
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::process::Command;
use std::time::{Duration, Instant};
use std::{fs, io};

/// The SDKs give up on a connection after this long.
const PATIENCE: Duration = Duration::from_secs(5);
/// A silent process is watched for this long, in which a balancer tries it again several times.
const SILENCE: Duration = Duration::from_secs(15);

#[derive(Clone, Copy, Debug)]
enum Balancer {
    Nginx,
    /// Always tries a failed gateway again, as the recipe does at the instant when `fail_timeout` expires.
    NginxWithoutExclusion,
    Haproxy,
}

/// The manual's block of code in this language.
pub fn recipe(language: &str) -> String {
    let manual = must(fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/operations.md")));
    let section = manual.split("\n## ").find(|section| section.starts_with("A load balancer")).expect("the section");
    let block = section.split("```").find_map(|block| block.strip_prefix(language)?.strip_prefix('\n'));
    block.expect("a recipe").to_owned()
}

impl Balancer {
    fn recipe(self, language: &str) -> String {
        let printed = recipe(language);
        let Self::NginxWithoutExclusion = self else { return printed };
        assert!(printed.contains("fail_timeout=3s"));
        printed.replace("fail_timeout=3s", "max_fails=0")
    }

    /// Surrounds the recipe with Debian's defaults, and replaces its addresses.
    fn start(self, cluster: &Cluster, address: SocketAddr, gateways: &[StandaloneGateway; 2]) -> Program {
        let addressed = |language| {
            self.recipe(language)
                .replace("10.0.1.1:8080", &gateways[0].http)
                .replace("10.0.1.2:8080", &gateways[1].http)
        };
        let (program, arguments, configuration) = match self {
            Self::Nginx | Self::NginxWithoutExclusion => (
                "/usr/sbin/nginx",
                "-e stderr -p . -c balancer.conf",
                format!(
                    "daemon off; master_process off; pid nginx.pid; events {{}}
                     http {{
                       access_log off; client_body_temp_path temp; proxy_temp_path temp;
                       fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;
                       {}
                     }}",
                    addressed("nginx").replace("listen 80;", &format!("listen {address};"))
                ),
            ),
            Self::Haproxy => (
                "/usr/sbin/haproxy",
                "-db -f balancer.conf",
                format!(
                    "defaults\n mode http\n timeout connect 5s\n timeout client 50s\n timeout server 50s\n\
                     frontend public\n bind {address}\n default_backend farm\n{}",
                    addressed("haproxy")
                ),
            ),
        };
        must(fs::write(cluster.folder().join("balancer.conf"), configuration));
        Program::start(program, Command::new(program).args(arguments.split(' ')).current_dir(cluster.folder()))
    }
}

struct Site {
    address: SocketAddr,
    balancer: Program,
    gateways: [StandaloneGateway; 2],
    visits: u32,
    cluster: Cluster,
}

impl Site {
    fn start(balancer: Balancer, fault: &str, nodes: u32) -> Self {
        let cluster = Cluster::start(&format!("{balancer:?}-{fault}"), Size { nodes, shards: 4 });
        let words = format!("cluster add-gateway {} --http {}", cluster.data().display(), cluster.spare_address());
        cluster.cli().json(&words, 0);
        // The test asks faster than a player does.
        must(fs::write(cluster.data().join("g1/live.toml"), recipe("toml") + "requests_per_s = 100000\n"));
        let gateways = [(); 2].map(|()| StandaloneGateway::start(&cluster));

        let address = cluster.spare_address();
        let balancer = balancer.start(&cluster, address, &gateways);
        let mut site = Self { address, balancer, gateways, visits: 0, cluster };
        until("the balancer serves", LONG, || site.visit());
        site
    }

    /// Asks for the page, registers a player, and opens sockets with and without an area.
    fn visit(&mut self) -> Result<(), String> {
        const UPGRADE: &str = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n\
                               Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n";
        self.visits += 1;
        let area = format!("GET /v1/ws?area={}.7", self.visits % 100);
        // A registration without a name changes nothing, and only a gateway answers it with 400.
        let nameless = "Content-Type: application/json\r\nContent-Length: 2\r\n";
        for (line, headers, body, wanted) in [
            ("GET /", "", "", "200"),
            ("POST /v1/players", nameless, "{}", "400"),
            (&area, UPGRADE, "", "101"),
            ("GET /v1/ws", UPGRADE, "", "101"),
        ] {
            match self.status(&format!("{line} HTTP/1.1\r\nHost: {}\r\n{headers}\r\n{body}", self.address)) {
                Ok(status) if status == wanted => {}
                other => return Err(format!("{line}: {other:?}\n{}", self.balancer.stderr())),
            }
        }
        Ok(())
    }

    fn status(&self, request: &str) -> io::Result<String> {
        let mut stream = TcpStream::connect(self.address)?;
        stream.set_read_timeout(Some(PATIENCE))?;
        stream.write_all(request.as_bytes())?;
        let mut start = *b"HTTP/1.1 200";
        stream.read_exact(&mut start)?;
        Ok(String::from_utf8_lossy(&start[9..]).into_owned())
    }

    /// Visits during [`SILENCE`]. Only visits that begin within `detection` may fail.
    fn visit_during_silence(&mut self, detection: Duration) {
        let begun = Instant::now();
        until("the time is over", LONG, || {
            let at = begun.elapsed();
            if let Err(failure) = self.visit() {
                assert!(at < detection, "after {at:?}: {failure}");
            }
            if at >= SILENCE { Ok(()) } else { Err(format!("{at:?}")) }
        });
    }
}

fn check_planned_stop(balancer: Balancer) {
    let mut site = Site::start(balancer, "stop", 1);
    // These sockets make the handover last, in which the gateway refuses new ones.
    let _players: Vec<Viewer> =
        (0..80).map(|_| Viewer::welcomed(&site.gateways[0].http, "a-player-who-stays", None).0).collect();

    site.gateways[0].process.signal(Signal::TERM);
    until("the gateway has stopped", LONG, || {
        must(site.visit());
        site.gateways[0].process.check_running().err().map(drop).ok_or_else(String::new)
    });
    (0..20).for_each(|_| must(site.visit()));
}

fn check_machine_off(balancer: Balancer) {
    let mut site = Site::start(balancer, "off", 1);
    site.gateways[0].process.kill();

    // A listener whose backlog is full drops attempts to connect, like a machine that is off.
    let address: SocketAddr = must(site.gateways[0].http.parse());
    let listener = must(Socket::new(Domain::IPV4, Type::STREAM, None));
    must(listener.set_reuse_address(true).and_then(|()| listener.bind(&address.into())));
    must(listener.listen(0));
    let _backlog = TcpStream::connect_timeout(&address, Duration::from_secs(1));

    site.visit_during_silence(Duration::ZERO);
}

/// The kernel of a frozen gateway still accepts connections.
fn check_frozen_gateway(balancer: Balancer, detection: Duration) {
    let mut site = Site::start(balancer, "frozen", 1);
    site.gateways[0].process.signal(Signal::STOP);
    site.visit_during_silence(detection);
}

#[test]
#[ignore = "needs nginx"]
fn nginx_answers_every_request_during_a_planned_stop() {
    check_planned_stop(Balancer::Nginx);
}

#[test]
#[ignore = "needs HAProxy"]
fn haproxy_answers_every_request_during_a_planned_stop() {
    check_planned_stop(Balancer::Haproxy);
}

#[test]
#[ignore = "needs nginx"]
fn nginx_answers_every_request_while_a_machine_is_off() {
    check_machine_off(Balancer::Nginx);
}

#[test]
#[ignore = "needs HAProxy"]
fn haproxy_answers_every_request_while_a_machine_is_off() {
    check_machine_off(Balancer::Haproxy);
}

#[test]
#[ignore = "needs nginx"]
fn nginx_answers_every_request_while_a_gateway_is_frozen() {
    check_frozen_gateway(Balancer::Nginx, Duration::ZERO);
}

/// If the request chose a gateway on its own, it would go to the frozen one that its check had just passed over.
#[test]
#[ignore = "needs nginx"]
fn nginx_sends_a_request_to_the_gateway_that_passed_its_check() {
    check_frozen_gateway(Balancer::NginxWithoutExclusion, Duration::ZERO);
}

#[test]
#[ignore = "needs HAProxy"]
fn haproxy_avoids_a_frozen_gateway_after_ten_seconds() {
    check_frozen_gateway(Balancer::Haproxy, Duration::from_secs(10));
}

/// The recipe removes a gateway at its first failed check, so all gateways must not fail one together.
#[test]
#[ignore = "needs nginx"]
fn nginx_answers_every_request_while_shards_elect_new_leaders() {
    let mut site = Site::start(Balancer::Nginx, "election", 3);
    let (leader, _) = site.cluster.operator().busiest();
    site.cluster.kill(leader);
    site.visit_during_silence(Duration::ZERO);
}

/// With so few sockets, the bound in the recipe for `HAProxy` would split areas.
#[test]
#[ignore = "needs nginx"]
fn nginx_sends_each_area_to_one_gateway_and_uses_both() {
    let site = Site::start(Balancer::Nginx, "areas", 1);
    let gateway_of = |area: u32| {
        let mut viewer = Viewer::connect_with_query(&site.address.to_string(), &format!("?area={area}.7"));
        viewer.send(&serde_json::json!({"type": "hello", "protocol": 1, "client": "a-player-next-door"}));
        viewer.control("welcome")["node"].take()
    };
    let reached: Vec<_> = (0..30).map(|area| [area, area].map(gateway_of)).collect();
    assert!(reached.iter().all(|[one, other]| one == other), "{reached:?}");
    assert!(reached.iter().any(|pair| *pair != reached[0]), "{reached:?}");
}
