//! Who gives way when connections, memory or the nodes' time run short.

use crate::accounts::{profile_of, register};
use cluster_tests::raw_client::RawClient;
use cluster_tests::viewer::Viewer;
use cluster_tests::{Api, Cluster, LONG, N1, N2, N3, Signal, Size, must, until};
use paxos::NodeId;
use placement::ShardId;
use serde_json::{Value, json};
use socket2::{Domain, Socket, Type};
use std::fs;
use std::net::SocketAddr;
use std::time::{Instant, SystemTime, UNIX_EPOCH};
use wire::{Answer, AnswerBody, ClientId, Envelope, Refusal, Request, RequestBody, RequestNo, Ticket};
use world::{CharacterId, Command, FieldId, Millis};

const PAGE: &str = "a-page-among-many";
const AT: (u32, u32) = (30_980, 8_190);

fn one_node(name: &str, live: &str) -> Cluster {
    let mut cluster = Cluster::prepare(name, Size { nodes: 1, shards: 1 });
    cluster.found();
    must(fs::write(cluster.home(N1).join("live.toml"), live));
    cluster.up();
    cluster
}

fn reload(cluster: &Cluster, node: NodeId, live: &str) {
    must(fs::write(cluster.home(node).join("live.toml"), live));
    cluster.signal(node, Signal::HUP);
}

fn await_warning(cluster: &Cluster, text: &str) {
    until(text, LONG, || {
        let status = cluster.cli().words("admin status").stdout;
        if status.contains(text) { Ok(()) } else { Err(status) }
    });
}

/// Registers new names until one gets this status, and returns that answer.
fn register_until(cluster: &Cluster, prefix: &str, status: u16) -> Value {
    let mut count = 0;
    until(&format!("a registration gets {status}"), LONG, || {
        count += 1;
        let reply = Api::of(cluster, N1).post("/v1/players", &json!({ "name": format!("{prefix}{count}") }));
        if reply.status == status { Ok(reply.expect(status)) } else { Err(reply.body) }
    })
}

/// A new player claims the field at `x` this many `times` over QUIC, always under the same client id.
fn claim_over_quic(cluster: &Cluster, name: &str, x: u32, times: usize) -> Vec<Answer> {
    let profile = profile_of(cluster, &register(cluster, name));
    let deadline = Millis(must(SystemTime::now().duration_since(UNIX_EPOCH)).as_secs() * 1_000 + 30_000);
    let request = |id| {
        let ticket = Ticket {
            client: ClientId(7),
            number: RequestNo(id),
            floor: RequestNo(1),
            deadline,
            player: must(name.parse()),
        };
        let claim = Command::Claim { field: must(FieldId::new(x, AT.1)), character: CharacterId(0) };
        Request::new(id, RequestBody::Write { shard: ShardId(1), envelope: Envelope::Command(ticket, claim) })
    };

    cluster.operator().run(async {
        let mut client = RawClient::welcomed(&profile, &profile.nodes[0]).await;
        let mut answers = client.ask(&(1..).take(times).map(request).collect::<Vec<_>>()).await;
        while answers.len() < times {
            answers.extend(must(Answer::decode_list(&client.read().await)));
        }
        answers
    })
}

#[test]
fn an_address_that_holds_all_sockets_loses_them_to_players_even_of_that_address() {
    let cluster = one_node("shares-sockets", "http.sockets = 20");
    let http = cluster.http(N1);
    let mut held: Vec<_> = (0..20).map(|_| Viewer::welcomed(&http, PAGE, None).0).collect();

    let enter =
        |nth| Viewer::welcomed(&http, PAGE, Api::enter(&cluster, N1, &format!("pupil{nth}")).token.as_deref()).0;
    let mut pupils: Vec<_> = (0..20).map(enter).collect();
    for socket in &mut held {
        assert_eq!(socket.closed().2["reason"], "over_share");
    }
    await_warning(&cluster, "sockets of address 127.0.0.1");
    for pupil in &mut pupils {
        pupil.look((AT.0, AT.1, 1, 1), &json!([]));
    }
}

#[test]
fn silent_http_connections_keep_no_other_address_out() {
    let cluster = one_node("shares-http", "http.connections = 20");
    let sid = Api::enter(&cluster, N1, "sid");
    let connect = |_| {
        let socket = must(Socket::new(Domain::IPV4, Type::STREAM, None));
        must(socket.bind(&SocketAddr::from(([127, 0, 1, 1], 0)).into()));
        must(socket.connect(&must(cluster.http(N1).parse::<SocketAddr>()).into()));
        socket
    };
    let _silent: Vec<_> = (0..50).map(connect).collect();

    sid.command(AT, "claim", &json!({})).expect(200);
    await_warning(&cluster, "HTTP connections of address 127.0.1.1");
}

#[test]
fn a_players_rate_limit_holds_over_quic() {
    let cluster = one_node("shares-rate", "http.commands_per_s = 2");
    let begun = Instant::now();
    let answers = claim_over_quic(&cluster, "scrat", AT.0, 1_024);

    let decided =
        answers.iter().filter(|it| !matches!(it.body, AnswerBody::Refused(Refusal::Overloaded { .. }))).count();
    assert!((256..=258 + 2 * begun.elapsed().as_secs()).contains(&(decided as u64)), "{decided}");
    await_warning(&cluster, "commands of player scrat");
}

#[test]
fn naming_another_players_client_id_neither_reads_nor_preempts_an_outcome() {
    let cluster = one_node("shares-client-ids", "");
    for (name, x) in [("scrat", AT.0), ("sid", AT.0 + 1)] {
        let answers = format!("{:?}", claim_over_quic(&cluster, name, x, 1));
        assert!(answers.contains("Claimed") && answers.contains(name), "{answers}");
    }
}

#[test]
fn one_full_voter_stops_registrations_and_players_play_on() {
    let cluster = Cluster::start("shares-memory", Size { nodes: 3, shards: 4 });
    let sid = Api::enter(&cluster, N1, "sid");

    reload(&cluster, N3, "memory_limit_mib = 4");
    await_warning(&cluster, "no memory for new accounts");
    for prefix in ["a", "b", "c", "d"] {
        let refusal = register_until(&cluster, prefix, 503);
        assert_eq!(json!([refusal["reason"], refusal["missing"]]), json!(["memory_full", ["n3"]]), "{refusal}");
    }
    sid.command(AT, "claim", &json!({})).expect(200);

    reload(&cluster, N3, "");
    register_until(&cluster, "late", 201);
}

#[test]
fn a_first_login_that_is_refused_for_memory_leaves_no_binding_in_any_shard() {
    // Each node has one shard, so most logins begin in a shard that has memory.
    let cluster = Cluster::start("shares-logins", Size { nodes: 2, shards: 2 });
    let studio = Api::holding(&cluster, N1, &cluster.cli().json("cluster token --service accounts --may login", 0));
    let sdk = cluster.operator();
    reload(&cluster, N2, "memory_limit_mib = 4");
    await_warning(&cluster, "no memory for new accounts");
    register_until(&cluster, "a", 503);

    let mut refused = 0;
    for nth in 0..24 {
        let name = format!("anna{nth}");
        if studio.post("/v1/logins", &json!({"external_id": name, "name": name})).status == 503 {
            refused += 1;
            let intent = actions::BindingId::Identity(auth::identity::hash(auth::identity::STUDIO, &name) ^ 1);
            assert_eq!(must(sdk.run(sdk.client().service().binding(intent))), None);
            let lookalike = must(format!("Anna{nth}").parse());
            assert!(!must(sdk.run(names::is_taken(sdk.client(), lookalike))), "{name} is reserved");
        }
    }
    assert!(refused > 0);
}

#[test]
fn an_address_has_a_share_of_the_registrations_only_while_memory_is_short() {
    let cluster = one_node("shares-registrations", "http.requests_per_s = 100000");
    let status = |nth: u32| Api::of(&cluster, N1).post("/v1/players", &json!({ "name": format!("p{nth}") })).status;
    assert!((0..1_000).all(|nth| status(nth) == 201), "a school, or a proxy that is not trusted");

    reload(&cluster, N1, "memory_limit_mib = 4\nhttp.requests_per_s = 100000");
    await_warning(&cluster, "no memory for new accounts");
    assert!((1_000..2_000).any(|nth| status(nth) == 429));
}

#[test]
fn the_kernel_s_buffers_of_clients_that_read_nothing_count_as_used_memory() {
    const CLIENTS: u64 = 200;
    let cluster = one_node("shares-buffers", "http.requests_per_s = 100000");
    let address: SocketAddr = must(cluster.http(N1).parse());
    let stall = |_| {
        let socket = must(Socket::new(Domain::IPV4, Type::STREAM, None));
        must(socket.set_recv_buffer_size(4 << 10).and_then(|()| socket.connect(&address.into())));
        must(socket.send("GET /openapi.json HTTP/1.1\r\nHost: test\r\n\r\n".repeat(4).as_bytes()));
        socket
    };
    let _clients: Vec<Socket> = (0..CLIENTS).map(stall).collect();

    let least = CLIENTS * (32 << 10);
    cluster.wait_metric(N1, "icefarm_memory_used_bytes", |used| {
        used > must(harness::procfs::memory_bytes(cluster.pid(N1), "RssAnon")) + least
    });
    assert!(cluster.metric(N1, r#"icefarm_memory_bytes{kind="socket_buffers"}"#) > least);
}

#[test]
fn up_divides_the_memory_among_its_nodes_gateways_and_history_service() {
    const LIMIT: &str = "icefarm_memory_limit_bytes";
    let mut cluster = Cluster::prepare("shares-up", Size { nodes: 2, shards: 1 });
    cluster.found();
    cluster.up_with(&["--gateways", "1", "--history"]);
    let share = cluster.metric(N1, LIMIT);

    cluster.stop(N1);
    cluster.restart(N1);
    assert_eq!(share, cluster.wait_metric(N1, LIMIT, |whole| whole > 0) / 4);
}
