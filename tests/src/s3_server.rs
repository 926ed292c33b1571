//! An S3 server on the loopback interface, with one empty bucket.

use crate::{Program, http, must, program, until};
use std::net::SocketAddr;
use std::process::Command;
use std::time::Duration;

/// The first start compiles the server's modules on one thread, which competes with all threads of the other tests' clusters.
const START_TIMEOUT: Duration = Duration::from_mins(5);

/// A running server. Its files are in memory, and end with it.
#[derive(Debug)]
pub struct S3Server {
    address: SocketAddr,
    _process: Program,
}

impl S3Server {
    /// The bucket's name.
    pub const BUCKET: &str = "backups";

    /// Starts the server, and waits until it has created the bucket.
    pub fn start(address: SocketAddr) -> Self {
        let mut command = Command::new(program::installed("s3/bin/moto_server"));
        command.args(["--host", &address.ip().to_string(), "--port", &address.port().to_string()]);
        // Many container images set this variable, and then every start compiles the modules again.
        command.env_remove("PYTHONDONTWRITEBYTECODE");
        let mut process = Program::start("the S3 server", &mut command);

        until("the bucket exists", START_TIMEOUT, || {
            must(process.check_running());
            match http::ask(&address.to_string(), &format!("PUT /{}", Self::BUCKET), &[], None) {
                Ok(reply) if reply.status == 200 => Ok(()),
                Ok(reply) => Err(reply.body),
                Err(error) => Err(format!("{error}\n{}", process.stderr())),
            }
        });
        Self { address, _process: process }
    }

    /// The variables that point a client at this server.
    pub fn environment(&self) -> Vec<(&'static str, String)> {
        let endpoint = format!("http://{}", self.address);
        vec![
            ("AWS_ENDPOINT_URL", endpoint),
            ("AWS_ACCESS_KEY_ID", "test".into()),
            ("AWS_SECRET_ACCESS_KEY", "test".into()),
        ]
    }
}
