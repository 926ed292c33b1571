//! Finds the primary among the hosts, and logs in.

use super::faults::{classify, unavailable};
use super::session::Session;
use crate::libpq::SettingsError;
use crate::url::DatabaseUrl;
use deadpool_postgres::ClientWrapper;
use history::{DatabaseError, DatabaseFault};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Once};
use std::time::Duration;
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use tokio_postgres::config::SslMode;
use tokio_postgres::error::SqlState;
use tokio_postgres::{Config, Error};
use tokio_postgres_rustls::MakeRustlsConnect;

/// Each host gets this time on top of `connect_timeout`, which the driver applies only to opening the socket.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(6);

pub(super) struct Connector {
    url: DatabaseUrl,
    /// The index of the server that was reached last.
    primary: AtomicUsize,
    pooler_notice: Once,
}

impl Connector {
    pub fn new(url: DatabaseUrl) -> Self {
        Self { url, primary: AtomicUsize::new(0), pooler_notice: Once::new() }
    }

    pub async fn connect(self: Arc<Self>) -> Result<Session, DatabaseError> {
        let first = self.primary.load(Ordering::Relaxed);
        let mut failure = unavailable(SettingsError::NoHost);
        for index in (first..self.url.servers.len()).chain(0..first) {
            match self.connect_to(index).await {
                Ok(session) => {
                    self.primary.store(index, Ordering::Relaxed);
                    if session.is_pooled() {
                        self.pooler_notice.call_once(|| tracing::info!("the database is behind a pooler"));
                    }
                    return Ok(session);
                }
                // A host that is down must not hide a wrong password.
                Err(_) if failure.fault == DatabaseFault::Misconfigured => {}
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    async fn connect_to(self: &Arc<Self>, index: usize) -> Result<Session, DatabaseError> {
        // Certificates and passwords are renewed while the process runs.
        let connector = self.clone();
        let attempt = spawn_blocking(move || Attempt::read(&connector.url, index)).await.map_err(unavailable)?;
        let attempt = attempt.map_err(|error| DatabaseFault::Misconfigured.because(error))?;

        let limit = LOGIN_TIMEOUT + attempt.config.get_connect_timeout().copied().unwrap_or_default();
        let seconds = limit.as_secs();
        let silent =
            |_| unavailable(format_args!("no answer within {seconds} s: the server hangs, or its pooler is full"));
        timeout(limit, attempt.run()).await.map_err(silent)?.map_err(|error| classify(&error))
    }
}

struct Attempt {
    config: Config,
    tls: MakeRustlsConnect,
}

impl Attempt {
    fn read(url: &DatabaseUrl, server: usize) -> Result<Self, SettingsError> {
        Ok(Self { config: url.config(&url.servers[server]), tls: MakeRustlsConnect::new(url.tls.client_config()?) })
    }

    async fn run(mut self) -> Result<Session, Error> {
        match self.log_in().await {
            // `pg_hba.conf` may admit this client only without TLS.
            Err(error)
                if self.config.get_ssl_mode() == SslMode::Prefer
                    && error.code() == Some(&SqlState::INVALID_AUTHORIZATION_SPECIFICATION) =>
            {
                self.config.ssl_mode(SslMode::Disable);
                self.log_in().await.map_err(|second| if second.code() == error.code() { error } else { second })
            }
            result => result,
        }
    }

    async fn log_in(&self) -> Result<Session, Error> {
        let (client, connection) = self.config.connect(self.tls.clone()).await?;
        let driver = tokio::spawn(async {
            if let Err(error) = connection.await {
                tracing::info!("a connection to the database has ended: {}", classify(&error).cause);
            }
        });
        Session::begin(ClientWrapper::new(client, driver)).await
    }
}
