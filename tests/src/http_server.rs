//! A scripted HTTP server, as a webhook's receiver or as a faulty proxy.

use crate::must;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

/// A request that the server has received.
#[derive(Clone, Debug)]
pub struct Request {
    /// The request line and the headers, each with its line end.
    pub head: String,
    /// The body.
    pub body: Vec<u8>,
    /// Counts the server's connections.
    pub connection: usize,
}

impl Request {
    /// Passes the request to another server, and returns its whole response.
    pub fn forward(&self, to: SocketAddr) -> Vec<u8> {
        let (mut stream, mut response) = (must(TcpStream::connect(to)), Vec::new());
        must(stream.write_all(&[self.head.as_bytes(), b"connection: close\r\n\r\n", &self.body].concat()));
        must(stream.read_to_end(&mut response));
        response
    }
}

/// A whole response. `status` may be followed by headers.
pub fn response(status: &str, body: &str) -> Vec<u8> {
    format!("HTTP/1.1 {status}\r\ncontent-length: {}\r\n\r\n{body}", body.len()).into_bytes()
}

type Script = Box<dyn FnMut(&Request) -> Vec<u8> + Send>;

/// A server on the loopback interface. It runs until the process ends.
#[derive(Clone)]
pub struct HttpServer {
    /// Such as `http://127.0.0.1:40000`.
    pub url: String,
    script: Arc<Mutex<Script>>,
    requests: Arc<Mutex<Vec<Request>>>,
}

impl HttpServer {
    /// Starts a server that answers 200, with a body that is too large to arrive with the headers.
    pub fn start() -> Self {
        let listener = must(TcpListener::bind("127.0.0.1:0"));
        let script: Script = Box::new(|_| response("200 OK", &" ".repeat(60_000)));
        let url = format!("http://{}", must(listener.local_addr()));
        let server = Self { url, script: Arc::new(Mutex::new(script)), requests: Arc::default() };

        let accepting = server.clone();
        thread::spawn(move || {
            for (connection, stream) in listener.incoming().map_while(Result::ok).enumerate() {
                let server = accepting.clone();
                thread::spawn(move || server.serve(connection, stream));
            }
        });
        server
    }

    /// Answers with `script` from now on.
    pub fn answer(&self, script: impl FnMut(&Request) -> Vec<u8> + Send + 'static) {
        *must(self.script.lock()) = Box::new(script);
    }

    /// The requests so far.
    pub fn requests(&self) -> Vec<Request> {
        must(self.requests.lock()).clone()
    }

    fn serve(&self, connection: usize, stream: TcpStream) -> io::Result<()> {
        let mut stream = BufReader::new(stream);
        while !stream.fill_buf()?.is_empty() {
            let lines: Vec<String> =
                stream.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
            let length = lines.iter().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
            let mut request =
                Request { head: lines.join("\r\n") + "\r\n", body: vec![0; length.unwrap_or(0)], connection };
            stream.read_exact(&mut request.body)?;

            let response = must(self.script.lock())(&request);
            must(self.requests.lock()).push(request);
            stream.get_mut().write_all(&response)?;
        }
        Ok(())
    }
}
