//! A TCP stream that holds its connection permit until it closes, also after an upgrade to a WebSocket.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::timeout;

/// Bounds on draining a connection that is closed while the client still sends.
const LINGER_TIMEOUT: Duration = Duration::from_secs(2);
const MAX_DRAINED_BYTES: u64 = 16 << 20;

/// The option is `None` only during `drop`.
#[derive(Debug)]
pub struct CountedStream(Option<(TcpStream, OwnedSemaphorePermit)>);

impl CountedStream {
    pub fn new(stream: TcpStream, permit: OwnedSemaphorePermit) -> Self {
        Self(Some((stream, permit)))
    }

    fn stream(self: Pin<&mut Self>) -> Pin<&mut TcpStream> {
        let (stream, _) = self.get_mut().0.as_mut().expect("only `drop` takes the stream");
        Pin::new(stream)
    }
}

/// Closing a socket with unread data resets it, and the client loses the last message, which explains the close. So the input is drained
/// first.
impl Drop for CountedStream {
    fn drop(&mut self) {
        let Some((mut stream, permit)) = self.0.take() else { return };
        let unread = matches!(stream.try_read(&mut [0]), Ok(1..));
        if let Ok(runtime) = Handle::try_current()
            && unread
        {
            runtime.spawn(async move {
                let _ = stream.shutdown().await;
                let drain =
                    async { tokio::io::copy(&mut stream.take(MAX_DRAINED_BYTES), &mut tokio::io::sink()).await };
                let _ = timeout(LINGER_TIMEOUT, drain).await;
                drop(permit);
            });
        }
    }
}

impl AsyncRead for CountedStream {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.stream().poll_read(cx, buffer)
    }
}

impl AsyncWrite for CountedStream {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.stream().poll_write(cx, bytes)
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream().poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream().poll_shutdown(cx)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.stream().poll_write_vectored(cx, bytes)
    }

    fn is_write_vectored(&self) -> bool {
        self.0.as_ref().is_some_and(|(stream, _)| stream.is_write_vectored())
    }
}
