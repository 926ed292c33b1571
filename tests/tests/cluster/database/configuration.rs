//! Wrong URLs and databases, and TLS.

use super::site::Site;
use cluster_tests::program::run_to_end;
use cluster_tests::{LONG, must};
use harness::Postgres;
use std::fs;
use std::path::Path;
use std::process::Command;

/// The service must exit with status 2, name the cause, and not print the password.
fn assert_refused(site: &Site, url: &str, cause: &str) {
    let mut process = site.cluster().cli().spawn(&format!("history --data refused --database {url}"));
    let (status, output) = (process.wait_ended(LONG), process.stdout() + &process.stderr());

    assert_eq!(status.code(), Some(2), "{url}: {output}");
    assert!(output.contains(cause) && !output.contains(Postgres::PASSWORD), "{url}: {output}");
}

/// Writes `NAME.crt` and `NAME.key`. Without options, they are those of a new CA.
fn issue(folder: &Path, name: &str, options: &str) {
    let key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";
    let words = format!("req -x509 {key} -subj /CN={name} -keyout {name}.key -out {name}.crt {options}");
    run_to_end("openssl", Command::new("openssl").current_dir(folder).args(words.split_whitespace()));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_misconfigured_service_exits_with_the_cause_and_without_the_password() {
    let site = Site::start("database-mistakes");
    must(site.database().superuser_sql("CREATE DATABASE latin OWNER farmer ENCODING 'LATIN1' TEMPLATE template0"));

    let url = site.database().url();
    for (url, cause) in [
        (url.replace('@', "-mistyped@"), "password authentication failed"),
        (url.replace("/history", "/absent"), "\"absent\" does not exist"),
        (url.replace("/history", "/postgres"), "permission denied"),
        (url.replace("/history", "/latin"), "UTF8"),
        (format!("{url}?sslmode=always"), "sslmode"),
        (format!("{url}?sslmode=require"), "does not support TLS"),
        (format!("{url}?sslmode=verify-full&sslrootcert=absent.crt"), "absent.crt"),
    ] {
        assert_refused(&site, &url, cause);
    }
}

#[test]
#[ignore = "needs PostgreSQL and openssl"]
fn verify_full_accepts_only_the_right_authority_and_host_name() {
    let mut site = Site::start("database-tls");
    let folder = site.cluster().folder();
    let extensions = "-addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:localhost";
    issue(folder, "ca", "");
    issue(folder, "other", "");
    issue(folder, "server", &format!("-CA ca.crt -CAkey ca.key {extensions}"));
    let [certificate, key] = ["server.crt", "server.key"].map(|name| must(fs::read_to_string(folder.join(name))));
    must(site.database_mut().enable_tls(&certificate, &key));

    let by_address = format!("{}?sslmode=verify-full&sslrootcert=ca.crt", site.database().url());
    let by_name = by_address.replace("127.0.0.1", "localhost");
    assert_refused(&site, &by_address, "not valid for name");
    assert_refused(&site, &by_name.replace("ca.crt", "other.crt"), "UnknownIssuer");

    let environment = vec![
        ("ICEFARM_DATABASE", by_name.replace(&format!(":{}", Postgres::PASSWORD), "")),
        ("PGPASSWORD", Postgres::PASSWORD.to_owned()),
    ];
    let service = site.cluster().cli().with_environment(environment).spawn("history --data history");
    service.wait_stderr("following the cluster");
    site.claim(3);
    site.assert_complete();

    let encrypted = "SELECT bool_and(ssl) FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE usename = 'farmer'";
    assert_eq!(must(site.database().superuser_sql(encrypted)), "t");
}
