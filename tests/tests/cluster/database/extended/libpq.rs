//! Connection settings, compared with `psql`. The home directory of both programs is the cluster's folder.

use crate::database::certificates::{self, FOR_LOCALHOST};
use crate::database::site::Site;
use Expected::{BothConnect, BothRefuse, OnlyPsqlConnects};
use cluster_tests::{LONG, Program, must, until};
use harness::Postgres;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;

/// The text is part of the service's message.
#[derive(Clone, Copy)]
enum Expected {
    BothConnect,
    BothRefuse(&'static str),
    OnlyPsqlConnects(&'static str),
}

fn expand(site: &Site, text: &str) -> String {
    text.replace("$URL", "postgres://farmer:$PASSWORD@localhost:$PORT/history")
        .replace("$PASSWORD", Postgres::PASSWORD)
        .replace("$PORT", &site.database().port().to_string())
        .replace("$SOCKETS", &site.database().directory().to_string_lossy())
}

fn write(site: &Site, name: &str, text: &str, mode: u32) {
    let path = site.cluster().folder().join(name);
    must(fs::create_dir_all(path.parent().expect("a folder")));
    must(fs::write(&path, expand(site, text)));
    must(fs::set_permissions(path, Permissions::from_mode(mode)));
}

#[track_caller]
fn compare(site: &Site, connection: &str, variables: &str, expected: Expected) {
    let connection = expand(site, connection);
    let variables = expand(site, variables);
    let mut psql = site.database().psql_command(&connection, "SELECT");
    let mut service = site.cluster().cli().command();
    for command in [&mut psql, &mut service] {
        command.current_dir(site.cluster().folder()).env("HOME", site.cluster().folder());
        command.envs(variables.split(' ').filter_map(|pair| pair.split_once('=')));
    }

    let psql = must(psql.output());
    assert_eq!(psql.status.success(), !matches!(expected, BothRefuse(_)), "{psql:?}");

    let mut service =
        Program::start("the service", service.args(["history", "--data", "a", "--database", &connection]));
    let has_started = until("the service has started or ended", LONG, || match service.stderr() {
        log if log.contains("the history service has started") => Ok(true),
        log => service.check_running().map_or(Ok(false), |()| Err(log)),
    });
    assert_eq!(has_started, matches!(expected, BothConnect), "{}", service.stderr());

    if let BothRefuse(cause) | OnlyPsqlConnects(cause) = expected {
        assert_eq!(service.wait_ended(LONG).code(), Some(2));
        assert!(service.stderr().contains(cause), "{}", service.stderr());
    }
    // Without TLS as with it, a direct connection must get prepared statements.
    let log = service.stderr();
    assert!(!log.contains(Postgres::PASSWORD) && !log.contains("behind a pooler"), "{log}");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn keywords_and_variables_select_the_server_and_demand_protection() {
    let site = &Site::start("libpq-keywords");
    let harmless = "$URL?target_session_attrs=primary&keepalives_count=3&gssencmode=disable&client_encoding=LATIN1\
        &fallback_application_name=x&sslcompression=0&krbsrvname=x&sslsni=0&sslpassword=x&replication=false&connect_timeout=0";
    let all = "PGHOST=localhost PGPORT=$PORT PGUSER=farmer PGPASSWORD=$PASSWORD PGDATABASE=history";

    compare(site, harmless, "PGTZ=UTC PGDATESTYLE=German", BothConnect);
    compare(site, "postgres://farmer:$PASSWORD@localhost/history?port=$PORT", "", BothConnect);
    compare(site, "postgres://", all, BothConnect);
    compare(site, "host=$SOCKETS/absent,localhost password = '$PASSWORD'", all, BothConnect);
    compare(site, "$URL?host=$SOCKETS", "PGSSLMODE=require", BothConnect);
    compare(site, "$URL?sslmode=disable", "PGSSLMODE=verify-full PGSSLROOTCERT=absent", BothConnect);

    compare(site, "$URL", "PGSSLMODE=verify-full", BothRefuse("does not support TLS"));
    compare(site, "$URL", "PGREQUIRESSL=1", BothRefuse("does not support TLS"));
    compare(site, "$URL?ssl=true", "", BothRefuse("does not support TLS"));
    compare(site, "$URL", "PGSSLMODE=", BothRefuse("PGSSLMODE"));
    compare(site, "$URL", "PGCHANNELBINDING=require", BothRefuse("channel binding"));
    compare(site, "$URL", "PGGSSENCMODE=require", BothRefuse("PGGSSENCMODE"));
    compare(site, "$URL", "PGOPTIONS=-cabsent=1", BothRefuse("absent"));
    compare(site, "$URL", "PGOPTIONS=-crole=absent", BothRefuse("absent"));
    compare(site, "$URL?host=$SOCKETS", "PGREQUIREPEER=absent", BothRefuse("PGREQUIREPEER"));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn service_files_and_password_files_complete_the_settings() {
    let site = &Site::start("libpq-files");
    let services =
        "[strict]\nsslmode=require\n\n# Ours\n[ice]\nhost=localhost\nport=$PORT\nuser=farmer\ndbname=history\n";
    let passwords = "*:*:other:*:wrong\nlocalhost:$PORT:*:farmer:$PASSWORD\n";
    write(site, ".pg_service.conf", services, 0o644);
    write(site, ".pgpass", passwords, 0o600);
    write(site, "open", passwords, 0o644);

    compare(site, "service=ice", "PGUSER=other", BothConnect);
    compare(site, "service=ice", "PGPASSWORD=wrong", BothRefuse("authentication failed"));
    compare(site, "service=ice", "PGPASSFILE=open", BothRefuse("chmod 600"));
    compare(site, "$URL", "PGSERVICE=strict PGSSLMODE=disable", BothRefuse("does not support TLS"));
    compare(site, "$URL", "PGSERVICE=absent", BothRefuse("`absent`"));
}

#[test]
#[ignore = "needs PostgreSQL and openssl"]
fn variables_and_default_files_decide_which_servers_are_trusted() {
    let site = &mut Site::start("libpq-trust");
    certificates::issue(site, "ca", "");
    certificates::issue(site, "other", "");
    certificates::issue(site, "server", FOR_LOCALHOST);
    must(site.database().superuser_sql("ALTER SYSTEM SET ssl_max_protocol_version = 'TLSv1.2'"));
    certificates::serve(site, "server");

    let full = "PGSSLMODE=verify-full PGSSLROOTCERT=ca.crt";
    compare(site, "$URL?channel_binding=require", full, BothConnect);
    compare(site, "$URL?host=127.0.0.1", full, BothRefuse("not valid for name"));
    compare(site, "$URL?host=127.0.0.1&sslmode=verify-ca", full, BothConnect);
    compare(site, "$URL?host=&hostaddr=127.0.0.1&sslmode=require", "", BothConnect);
    compare(site, "$URL?sslmode=require", "PGSSLROOTCERT=other.crt", BothRefuse("UnknownIssuer"));
    compare(site, "$URL?sslmode=require", "PGSSLMINPROTOCOLVERSION=TLSv1.3", BothRefuse("ProtocolVersion"));
    compare(site, "$URL?sslmode=require", "PGSSLROOTCERT=absent.crt", OnlyPsqlConnects("absent.crt"));
    compare(site, "$URL?sslcrl=absent.crl", full, OnlyPsqlConnects("sslcrl"));

    write(site, ".postgresql/root.crt", &certificates::read(site, "other.crt"), 0o644);
    compare(site, "$URL?sslmode=require", "", BothRefuse("UnknownIssuer"));
    compare(site, "$URL", "", BothConnect);

    must(site.database().write_file("data/pg_hba.conf", "local all all trust\nhostnossl all all all scram-sha-256\n"));
    must(site.database_mut().restart());
    compare(site, "$URL", "", BothConnect);
    compare(site, "$URL", full, BothRefuse("pg_hba.conf"));
}

#[test]
#[ignore = "needs PostgreSQL and openssl"]
fn certificates_that_only_psql_accepts_are_refused_in_words() {
    let site = &mut Site::start("libpq-algorithms");
    certificates::issue(site, "ca", "");
    for (options, cause) in [
        (format!("{FOR_LOCALHOST} -pkeyopt ec_paramgen_curve:P-521"), "P-521 and Ed448"),
        (format!("{FOR_LOCALHOST} -sha512"), "SHA-512"),
        (FOR_LOCALHOST.replace("CA:FALSE", "CA:TRUE"), "CA:TRUE"),
    ] {
        certificates::issue(site, "server", &options);
        certificates::serve(site, "server");
        compare(site, "$URL?sslmode=verify-full&sslrootcert=ca.crt", "", OnlyPsqlConnects(cause));
    }
}

#[test]
#[ignore = "needs PostgreSQL and openssl"]
fn certificates_without_extensions_encrypt_and_log_in() {
    let site = &mut Site::start("libpq-version-1");
    certificates::issue(site, "ca", "");
    for name in ["localhost", "farmer"] {
        certificates::issue_without_extensions(site, name, "-CA ca.crt -CAkey ca.key");
    }
    certificates::serve(site, "localhost");

    compare(site, "$URL?sslmode=require&channel_binding=require", "", BothConnect);
    compare(site, "$URL?sslmode=require&ssl_max_protocol_version=TLSv1.2", "", BothConnect);
    compare(site, "$URL?sslmode=verify-full&sslrootcert=ca.crt", "", OnlyPsqlConnects("subjectAltName"));

    must(site.database().write_file("data/ca.crt", &certificates::read(site, "ca.crt")));
    must(site.database().write_file("data/pg_hba.conf", "local all all trust\nhostssl all all all cert\n"));
    must(site.database().superuser_sql("ALTER SYSTEM SET ssl_ca_file = 'ca.crt'"));
    certificates::issue_without_extensions(site, "expired", "-key expired.key -days -1");
    certificates::serve(site, "expired");

    let client = "PGSSLMODE=require PGSSLCERT=farmer.crt PGSSLKEY=farmer.key";
    compare(site, "$URL", client, BothConnect);
    compare(site, "$URL", "", BothRefuse("client certificate"));
    compare(site, "$URL?sslkey=ca.key", client, BothRefuse("matches sslcert"));
    compare(site, "$URL?sslrootcert=expired.crt", client, BothRefuse("Expired"));
}

#[test]
#[ignore = "needs PostgreSQL and openssl"]
fn a_renewed_authority_is_trusted_without_a_restart() {
    let site = &mut Site::start("libpq-renewal");
    let renew = |site: &mut Site| {
        certificates::issue(site, "ca", "");
        certificates::issue(site, "server", FOR_LOCALHOST);
        certificates::serve(site, "server");
    };
    renew(site);
    let _holder =
        site.process_at(&expand(site, "$URL?sslmode=verify-full&sslrootcert=ca.crt"), "a", "following the cluster");

    renew(site);
    site.claim(3);
    site.assert_complete();
}
