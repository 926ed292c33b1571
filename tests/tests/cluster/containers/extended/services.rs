//! The chart's history service on a database, and the job that prunes the archive.

use super::control_plane::{CORE, ControlPlane};
use super::site::Site;
use super::*;
use harness::Postgres;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};

/// Starts a database with TLS, and creates Secrets with the names and keys of those of `CloudNativePG`.
fn start_database(plane: &ControlPlane) -> Postgres {
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.distinguished_name.push(DnType::CommonName, "events");
    let authority = must(CertifiedIssuer::self_signed(params, must(KeyPair::generate())));
    let key = must(KeyPair::generate());
    let certificate = must(must(CertificateParams::new(["127.0.0.1".to_owned()])).signed_by(&key, &authority));

    let mut database = must(Postgres::start());
    must(database.enable_tls(&certificate.pem(), &key.serialize_pem()));

    let create = |name: &str, data: Value| {
        plane.create(&format!("{CORE}/secrets"), &json!({"metadata": {"name": name}, "stringData": data}));
    };
    create("events-app", json!({"uri": database.url().replace("postgres:", "postgresql:")}));
    create("events-ca", json!({"ca.crt": authority.pem(), "ca.key": authority.key().serialize_pem()}));
    database
}

#[test]
#[ignore = "needs root, Kubernetes, Helm and PostgreSQL"]
fn the_history_uses_a_database_operators_secrets_and_a_job_prunes_the_encrypted_archive() {
    let mut site = Site::start("chart-services");
    let database = start_database(site.plane());
    site.values_mut()["history"] =
        json!({"databaseSecret": "events-app", "databaseSecretKey": "uri", "databaseCaSecret": "events-ca"});
    let generate = || cluster_tests::program::run_to_end("age-keygen", &mut Command::new("age-keygen"));
    let keys = json!({"new.key": generate(), "old.key": generate()});
    site.plane().create(&format!("{CORE}/secrets"), &json!({"metadata": {"name": "backup"}, "stringData": keys}));
    site.values_mut()["archiver"] = json!({"keep": "7d", "keySecret": "backup", "keyFiles": ["new.key", "old.key"]});
    site.values_mut()["logFormat"] = "json".into();
    site.found();

    let encrypted = "SELECT bool_and(ssl) FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE usename = 'farmer'";
    assert_eq!(must(database.superuser_sql(encrypted)), "t");
    let mounted = site.kubelet().pods()["farm-history-0"].container().source_of("/etc/icefarm-database");
    assert!(mounted.join("ca.crt").exists() && !mounted.join("ca.key").exists());

    prune(&mut site);
    site.await_services("scrat", 1);
    assert_encrypted(site.pods("archiver").next().expect("an archiver").container());
}

fn prune(site: &mut Site) {
    site.plane().kubectl("create job now --from=cronjob/farm-prune");
    let pod = site.until("the job's pod has a machine", |site| {
        let pod = site.plane().get(&format!("{CORE}/pods?labelSelector=job-name%3Dnow"))["items"][0].clone();
        check(pod["spec"]["nodeName"].is_string(), &pod).map(|()| pod)
    });
    let archiver = site.pods("archiver").next().expect("an archiver");
    assert_eq!(pod["spec"]["nodeName"], archiver.object()["spec"]["nodeName"]);

    let output = site.run_job(&pod);
    assert!(output.contains("deleted"), "{output}");
}
