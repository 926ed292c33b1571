//! Tests nginx as a reverse proxy: TLS termination, a path prefix, failover, a password prompt and its idle time-out.

use super::*;
use cluster_tests::http::{Reply, Tls};
use cluster_tests::{Program, program, until};
use rustls::version::TLS12;
use std::fs;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};

const PATH: &str = "/usr/sbin/nginx";

/// The arguments that create a certificate for the proxy.
const CERTIFICATE: &str = "req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=farm -addext subjectAltName=DNS:farm \
                           -addext basicConstraints=critical,CA:FALSE -keyout farm.key -out farm.crt";

/// A configuration as an administrator who knows nginx would write it.
fn configuration(port: u16, nodes: [&str; 2]) -> String {
    let [one, two] = nodes;
    format!(
        "daemon off; master_process off; pid nginx.pid; error_log stderr;\n\
         events {{}}\n\
         http {{\n\
           access_log off;\n\
           client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;\n\
           map $http_upgrade $connection_upgrade {{ default upgrade; '' ''; }}\n\
           upstream farm {{ server {one}; server {two}; keepalive 8; }}\n\
           server {{\n\
             listen 127.0.0.1:{port} ssl;\n\
             ssl_certificate farm.crt; ssl_certificate_key farm.key;\n\
             location /farm/ {{\n\
               proxy_pass http://farm/; proxy_http_version 1.1;\n\
               proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection $connection_upgrade;\n\
               proxy_set_header Host $http_host; proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;\n\
             }}\n\
           }}\n\
         }}\n"
    )
}

#[test]
#[ignore = "needs nginx and openssl"]
fn requests_through_a_proxy_succeed_while_one_node_stops() {
    let mut cluster = Cluster::prepare("gateway-nginx", SMALL);
    cluster.found();
    for node in cluster.nodes() {
        // The test plays faster than people do.
        let live = "[http]\ncommands_per_s = 100000\nrequests_per_s = 100000\ntrusted_proxies = [\"127.0.0.1\"]\n";
        fs::write(cluster.home(node).join("live.toml"), live).expect("the directory is writable");
    }
    cluster.up();
    let folder = cluster.folder().join("nginx");
    fs::create_dir(&folder).expect("the directory is writable");
    program::run_to_end("openssl", Command::new("openssl").args(CERTIFICATE.split(' ')).current_dir(&folder));
    let port = cluster.spare_address().port();
    let nodes = [cluster.http(N1), cluster.http(N2)];
    fs::write(folder.join("nginx.conf"), configuration(port, [&nodes[0], &nodes[1]]))
        .expect("the directory is writable");
    let _nginx = Program::start("nginx", Command::new(PATH).arg("-p").arg(&folder).args(["-c", "nginx.conf"]));

    let addr = format!("127.0.0.1:{port}");
    let ask = |line: &str, token: Option<&str>, body: &str| {
        let bearer = token.map(|token| format!("Bearer {token}"));
        let header = bearer.as_deref().map(|bearer| ("Authorization", bearer));
        Tls { ca: &folder.join("farm.crt"), name: "farm", version: &TLS12 }.ask(
            &addr,
            line,
            header.as_slice(),
            Some(body),
        )
    };
    let page = until("nginx serves the page", LONG, || match ask("GET /farm/", None, "")? {
        page if page.status == 200 => Ok(page.body),
        other => Err(other.body),
    });
    let script =
        page.split("src=\"./").nth(1).and_then(|rest| rest.split('"').next()).expect("it finds its script from there");
    assert!(ask(&format!("GET /farm/{script}"), None, "").is_ok_and(|answer| answer.status == 200));
    let entered = ask("POST /farm/v1/players", None, "{\"name\":\"scrat\"}").expect("it answers");
    let token =
        entered.body.split("\"token\":\"").nth(1).and_then(|rest| rest.split('"').next()).expect("a token").to_owned();

    let over = AtomicBool::new(false);
    let answers = std::thread::scope(|scope| {
        let player = scope.spawn(|| {
            let mut answers = Vec::new();
            for nth in 0.. {
                let (x, y) = (30_930 + nth % 60, 8_160 + nth / 60 % 60);
                answers.push(ask(&format!("GET /farm/v1/fields/{x}/{y}"), None, ""));
                answers.push(ask(&format!("POST /farm/v1/fields/{x}/{y}/claim"), Some(&token), "{}"));
                // (A slow machine needs longer for enough of them.)
                if over.load(Ordering::Relaxed) && answers.len() > 20 {
                    break;
                }
            }
            answers
        });
        cluster.stop(N1);
        until("n2 answers alone for a while", LONG, || {
            let seen = cluster_tests::http::get(&cluster.http(N2), "/readyz")?;
            if seen.0 == 200 { Ok(()) } else { Err(format!("{seen:?}")) }
        });
        over.store(true, Ordering::Relaxed);
        player.join().expect("it does not panic")
    });
    let served =
        |answer: &&Result<Reply, String>| answer.as_ref().is_ok_and(|answer| [200, 409].contains(&answer.status));
    let failed: Vec<_> = answers.iter().filter(|answer| !served(answer)).collect();
    assert!(failed.is_empty() && answers.len() > 20, "{} of {}: {failed:?}", failed.len(), answers.len());
    cluster.run_nodes(&[N1]);
}

mod extended {
    use super::*;
    use cluster_tests::must;
    use cluster_tests::viewer::Viewer;

    /// nginx with its defaults, in front of the first node.
    struct Nginx {
        address: String,
        _process: Program,
    }

    impl Nginx {
        fn start(cluster: &Cluster, location: &str, directives: &str) -> Self {
            let folder = cluster.folder().join("nginx");
            let address = cluster.spare_address().to_string();
            let node = cluster.http(N1);
            let configuration = format!(
                "daemon off; master_process off; pid nginx.pid; error_log stderr; events {{}}
                 http {{
                   access_log off;
                   client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
                   server {{
                     listen {address};
                     proxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection $http_connection;
                     location {location} {{ proxy_pass http://{node}/; {directives} }}
                   }}
                 }}"
            );
            must(fs::create_dir(&folder));
            must(fs::write(folder.join("nginx.conf"), configuration));
            must(fs::write(folder.join("users"), "a:{PLAIN}b\n"));

            let process = Program::start("nginx", Command::new(PATH).arg("-p").arg(&folder).args(["-c", "nginx.conf"]));
            until("nginx answers", LONG, || ask(&address, "GET /healthz", &[], None));
            Self { address, _process: process }
        }
    }

    #[test]
    #[ignore = "needs nginx"]
    fn under_a_path_prefix_no_name_is_taken_for_another() {
        let cluster = path_names::start("nginx-names");
        let nginx = Nginx::start(&cluster, "/farm/", "");
        path_names::check_each_name_reaches_its_player(&cluster, &nginx.address, "/farm");

        // The signs that a new name may have need only percent-encoding.
        for (name, encoded) in [("si%64", "si%2564"), ("sid;a", "sid%3Ba"), ("sid?", "sid%3F"), ("sid#", "sid%23")] {
            let read = must(ask(&nginx.address, &format!("GET /farm/v1/players/{encoded}"), &[], None));
            assert_eq!(read.expect(200)["player"]["name"], name);
        }
    }

    #[test]
    #[ignore = "needs nginx"]
    fn the_password_for_a_proxy_counts_as_no_token() {
        let cluster = Cluster::start("nginx-password", SMALL);
        let nginx = Nginx::start(&cluster, "/", "auth_basic staging; auth_basic_user_file users;");
        let with_password = |line, body| must(ask(&nginx.address, line, &[("Authorization", "Basic YTpi")], body));

        with_password("POST /v1/players", Some(r#"{"name":"sid"}"#)).expect(201);
        assert_eq!(with_password("GET /v1/me", None).problem(401), "no-token");
    }

    #[test]
    #[ignore = "needs nginx"]
    fn a_quiet_socket_outlasts_the_default_read_timeout() {
        let cluster = Cluster::start("nginx-quiet", SMALL);
        let nginx = Nginx::start(&cluster, "/", "");
        let sid = Api::enter(&cluster, N1, "sid");
        let mut page = Viewer::following(&nginx.address, sid.token.as_deref(), "me");

        // The second one comes after nginx's 60 s.
        page.await_ping();
        page.await_ping();
        page.send(&json!({"type": "ping", "id": 7}));
        assert_eq!(page.control("pong")["id"], 7);
    }
}
