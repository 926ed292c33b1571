//! Certificates for the database and its clients. Each has the files `NAME.crt` and `NAME.key` in the cluster's folder.

use super::site::Site;
use cluster_tests::must;
use cluster_tests::program::run_to_end;
use std::fs;
use std::process::Command;

const NEW_KEY: &str = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";
/// The options for a server's certificate from the authority `ca`.
pub const FOR_LOCALHOST: &str =
    "-CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:localhost";

/// Without options, the certificate is that of a new authority.
pub fn issue(site: &Site, name: &str, options: &str) {
    openssl(site, &format!("req -x509 {NEW_KEY} -subj /CN={name} -keyout {name}.key -out {name}.crt {options}"));
}

/// Follows PostgreSQL's manual. Before OpenSSL 3.2, the result is of X.509 version 1.
pub fn issue_without_extensions(site: &Site, name: &str, options: &str) {
    openssl(site, &format!("req -new {NEW_KEY} -subj /CN={name} -keyout {name}.key -out {name}.csr"));
    openssl(site, &format!("x509 -req -in {name}.csr -out {name}.crt {options}"));
}

/// Restarts the database with this certificate.
pub fn serve(site: &mut Site, name: &str) {
    let certificate = read(site, &format!("{name}.crt"));
    let key = read(site, &format!("{name}.key"));
    must(site.database_mut().enable_tls(&certificate, &key));
}

pub fn read(site: &Site, file: &str) -> String {
    must(fs::read_to_string(site.cluster().folder().join(file)))
}

fn openssl(site: &Site, words: &str) {
    run_to_end("openssl", Command::new("openssl").current_dir(site.cluster().folder()).args(words.split_whitespace()));
}
