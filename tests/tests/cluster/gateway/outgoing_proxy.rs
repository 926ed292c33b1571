//! Processes whose environment has `http_proxy`.

use super::*;
use cluster_tests::http_server::{HttpServer, response};
use cluster_tests::{StandaloneGateway, must};
use std::fs;

#[test]
fn servers_on_this_machine_are_asked_directly_and_errors_of_others_name_the_proxy() {
    let cluster = Cluster::start("outgoing-proxy", SMALL);
    let sid = Api::enter(&cluster, N1, "sid");
    let server = HttpServer::start();
    let proxy = HttpServer::start();
    proxy.answer(|_| response("403 Forbidden", ""));
    let proxy_address = proxy.url.split('/').nth(2).unwrap();
    let cli = |store: &str| {
        cluster.cli().with_environment(vec![
            ("HTTP_PROXY", format!("http://ann:secret@{proxy_address}")),
            ("HTTPS_PROXY", String::new()),
            ("NO_PROXY", String::new()),
            ("AWS_ENDPOINT_URL", store.to_owned()),
            ("AWS_ACCESS_KEY_ID", "test".to_owned()),
            ("AWS_SECRET_ACCESS_KEY", "test".to_owned()),
        ])
    };

    let address = cluster.spare_address();
    let folder = cluster.data().join("g1");
    cluster.cli().json(&format!("cluster add-gateway {} --http {address}", cluster.data().display()), 0);
    must(fs::write(folder.join("secret"), "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"));
    let call = |url: &str, status| {
        must(fs::write(folder.join("live.toml"), format!("[game_server]\nurl = '{url}'\nsecret_file = 'secret'\n")));
        let gateway = StandaloneGateway::spawn_in(&cli(url), cluster.data(), address);
        gateway.await_readiness(200);
        assert_eq!(gateway.serving(&sid).post("/v1/calls/buy", &json!({})).status, status);
        gateway
    };
    let verify = |url: &str| cli(url).words("admin backup verify s3://farm/backup");

    server.answer(|_| response("200 OK", "{}"));
    call(&server.url, 200);
    server.answer(|_| response("403 Forbidden", "<Code>AccessDenied</Code><Message>No</Message>"));
    let _ = verify(&server.url).mentions(&["AccessDenied"]);
    assert!(proxy.requests().is_empty());

    // Only the proxy sees this name.
    call("http://elsewhere.invalid", 502).process.wait_stderr(proxy_address);
    let _ = verify("http://elsewhere.invalid").mentions(&[&format!("through the proxy {proxy_address}")]);
    assert!(proxy.requests()[0].head.to_lowercase().contains("proxy-authorization: basic"));
}
