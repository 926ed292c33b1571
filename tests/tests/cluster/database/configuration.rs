//! Wrong URLs and databases, and TLS.

use super::certificates::{self, FOR_LOCALHOST};
use super::site::Site;
use cluster_tests::{LONG, must};
use harness::Postgres;

/// The service must exit with status 2, name the cause, and not print the password.
pub fn assert_refused(site: &Site, url: &str, cause: &str) {
    let mut process = site.cluster().cli().spawn(&format!("history --data refused --database {url}"));
    let (status, output) = (process.wait_ended(LONG), process.stdout() + &process.stderr());

    assert_eq!(status.code(), Some(2), "{url}: {output}");
    assert!(output.contains(cause) && !output.contains(Postgres::PASSWORD), "{url}: {output}");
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
    certificates::issue(&site, "ca", "");
    certificates::issue(&site, "other", "");
    certificates::issue(&site, "server", FOR_LOCALHOST);
    certificates::serve(&mut site, "server");

    let by_address = format!("{}?sslmode=verify-full&sslrootcert=ca.crt", site.database().url());
    let by_name = by_address.replace("127.0.0.1", "localhost");
    assert_refused(&site, &by_address, "not valid for name");
    assert_refused(&site, &by_name.replace("ca.crt", "other.crt"), "UnknownIssuer");

    let environment = vec![
        ("ICEFARM_DATABASE", format!("postgres://farmer@localhost/history?port={}", site.database().port())),
        ("PGSSLMODE", "verify-full".to_owned()),
        ("PGSSLROOTCERT", "ca.crt".to_owned()),
        ("PGPASSWORD", Postgres::PASSWORD.to_owned()),
    ];
    let service = site.cluster().cli().with_environment(environment).spawn("history --data history");
    service.wait_stderr("following the cluster");
    site.claim(3);
    site.assert_complete();

    let encrypted = "SELECT bool_and(ssl) FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE usename = 'farmer'";
    assert_eq!(must(site.database().superuser_sql(encrypted)), "t");
}
