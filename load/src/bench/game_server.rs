//! A game server that answers every request at once, with the same change.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::AbortHandle;

const SECRET: &str = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";

/// It accepts connections until it is dropped.
pub struct GameServer {
    address: SocketAddr,
    answers: Arc<AtomicU64>,
    task: AbortHandle,
}

impl GameServer {
    /// `change` has the members of a JSON object.
    pub async fn start(change: &str) -> io::Result<Self> {
        let body = format!(r#"{{"result":true,"change":{{{change}}}}}"#);
        let response = format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{body}", body.len());
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let (address, answers) = (listener.local_addr()?, Arc::<AtomicU64>::default());
        Ok(Self { address, task: tokio::spawn(serve(listener, response, answers.clone())).abort_handle(), answers })
    }

    /// How many requests it has answered.
    pub fn answers(&self) -> u64 {
        self.answers.load(Ordering::Relaxed)
    }

    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Its table in `live.toml`.
    pub fn table(&self) -> String {
        format!("[game_server]\nurl = 'http://{}/'\nsecret = '{SECRET}'\n", self.address)
    }
}

impl Drop for GameServer {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn serve(listener: TcpListener, response: String, answers: Arc<AtomicU64>) {
    while let Ok((stream, _)) = listener.accept().await {
        tokio::spawn(answer(stream, response.clone(), answers.clone()));
    }
}

async fn answer(mut stream: TcpStream, response: String, answers: Arc<AtomicU64>) -> io::Result<()> {
    stream.set_nodelay(true)?;

    // Requests come one at a time, and each ends with its JSON object.
    let mut request = Vec::new();
    while stream.read_buf(&mut request).await? > 0 {
        if request.ends_with(b"}") {
            request.clear();
            answers.fetch_add(1, Ordering::Relaxed);
            stream.write_all(response.as_bytes()).await?;
        }
    }
    Ok(())
}
