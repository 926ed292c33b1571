//! WAN emulation on one machine: a UDP socket wrapper that delays, drops and rate-limits datagrams as [`crate::wan`] specifies.
//!
//! A node delays what it sends to other nodes. It does not know its clients' regions, so a client delays both directions. A path never
//! reorders datagrams, and an overloaded path drops them as a router with a full buffer does. Every path has Ethernet's MTU, so path MTU
//! discovery stops where it would on a real network.

use crate::wan::{NetworkPath, Wan, WanFile};
use placement::region::{BadRegionName, UnknownRegion};
use placement::{RegionName, Regions};
use quinn::udp::{EcnCodepoint, RecvMeta, Transmit};
use quinn::{AsyncUdpSocket, UdpPoller};
use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};
use std::future::poll_fn;
use std::io::{self, IoSliceMut};
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock, Weak};
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::sync::mpsc::{self, error::TrySendError};
use tokio::time::{Instant, Sleep, interval, sleep_until};

const RELOAD_INTERVAL: Duration = Duration::from_millis(200);
/// Shorter delays are skipped, because timers are not that precise.
const TIMER_RESOLUTION: Duration = Duration::from_micros(500);
/// A rate-limited path drops datagrams that would queue for longer than this.
const MAX_QUEUE_DELAY: Duration = Duration::from_millis(200);
/// The most datagrams in flight in one direction; more are dropped.
const MAX_IN_FLIGHT: usize = 65_536;
/// The most bytes in an IP packet.
const MTU: usize = 1_500;

/// Why an emulated network cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum WanError {
    /// A file cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// The file has a mistake.
    #[error("{}: {problem}", path.display())]
    Content {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        problem: String,
    },
    /// No region can have this name.
    #[error(transparent)]
    Name(#[from] BadRegionName),
    /// There is no such region.
    #[error(transparent)]
    Region(#[from] UnknownRegion),
}

/// Reads `wan.toml` and the regions that it names.
pub fn read(path: &Path) -> Result<Wan, WanError> {
    let text = |path: &Path| {
        let read = std::fs::read(path).and_then(|bytes| primitives::text::decode(bytes).map_err(io::Error::other));
        read.map_err(|source| WanError::Read { path: path.to_owned(), source })
    };
    let content = |path: &Path, problem: String| WanError::Content { path: path.to_owned(), problem };
    let file: WanFile =
        toml::from_str(&text(path)?).map_err(|error| content(path, error.to_string().trim_end().to_owned()))?;
    let regions = path.parent().unwrap_or(Path::new("")).join(&file.regions);
    let name = regions.display().to_string();
    let parsed = Regions::parse(&name, &text(&regions)?).map_err(|error| content(path, error.to_string()))?;
    Wan::new(parsed, file).map_err(|problem| content(path, problem))
}

/// A site in an emulated network. Clones share the network's description, which is reloaded when its file changes.
#[derive(Clone, Debug)]
pub struct WanSite {
    region: RegionName,
    wan: Arc<RwLock<Wan>>,
}

impl WanSite {
    /// A site in `region`. Must be called inside a tokio runtime, where a task then reloads the file.
    pub fn new(path: &Path, region: &str) -> Result<Self, WanError> {
        let (wan, region) = (read(path)?, region.parse()?);
        wan.regions().check(&region)?;
        let wan = Arc::new(RwLock::new(wan));
        tokio::spawn(reload_on_change(path.to_owned(), Arc::downgrade(&wan)));
        Ok(Self { region, wan })
    }

    /// The (symmetric) path to the node at this address; `None` if no node is there.
    fn line(&self, node: SocketAddr) -> Option<NetworkPath> {
        let wan = self.wan.read().unwrap_or_else(PoisonError::into_inner);
        wan.line(&self.region, wan.region_of(node)?).ok()
    }

    /// Wraps a node's socket.
    pub(crate) fn node(self, inner: Arc<dyn AsyncUdpSocket>) -> Arc<dyn AsyncUdpSocket> {
        Arc::new(WanSocket::new(self, inner, None))
    }

    /// Wraps a client's socket.
    pub(crate) fn client(self, inner: Arc<dyn AsyncUdpSocket>) -> Arc<dyn AsyncUdpSocket> {
        Arc::new(WanSocket::new(self, inner, Some(Mutex::new(Incoming::new()))))
    }
}

/// Reloads the file until the last site is dropped. An invalid file leaves the network unchanged.
async fn reload_on_change(path: PathBuf, wan: Weak<RwLock<Wan>>) {
    let (mut look, mut last_error) = (interval(RELOAD_INTERVAL), None);
    loop {
        look.tick().await;
        let Some(wan) = wan.upgrade() else { return };
        match read(&path) {
            Ok(now) => {
                last_error = None;
                if *wan.read().unwrap_or_else(PoisonError::into_inner) != now {
                    *wan.write().unwrap_or_else(PoisonError::into_inner) = now;
                }
            }
            Err(error) => {
                let error = error.to_string();
                if last_error.as_ref() != Some(&error) {
                    tracing::warn!(%error, "the emulated network stays as it was");
                    last_error = Some(error);
                }
            }
        }
    }
}

/// The transmission state of one path.
#[derive(Clone, Copy, Debug)]
struct PathState {
    /// When the path finishes transmitting its queue.
    free: Instant,
    /// When the last datagram arrives.
    last: Instant,
}

/// A socket's paths in one direction, by remote address.
#[derive(Debug, Default)]
struct Paths(HashMap<SocketAddr, PathState>);

impl Paths {
    /// The arrival time of a datagram sent now; `None` if it is lost.
    fn schedule(&mut self, now: Instant, to: SocketAddr, line: &NetworkPath, bytes: usize) -> Option<Instant> {
        let headers = if to.ip().to_canonical().is_ipv4() { 20 + 8 } else { 40 + 8 };
        if line.cut || bytes + headers > MTU || (line.loss > 0.0 && random_fraction() < line.loss) {
            return None;
        }
        let carried = self.0.entry(to).or_insert(PathState { free: now, last: now });
        #[allow(clippy::cast_precision_loss, reason = "datagrams are small")]
        let takes = line.bytes_per_s.map_or(Duration::ZERO, |rate| Duration::from_secs_f64(bytes as f64 / rate));
        let free = carried.free.max(now) + takes;
        if free - now > MAX_QUEUE_DELAY + takes {
            return None;
        }
        let jitter = if line.jitter.is_zero() { Duration::ZERO } else { line.jitter.mul_f64(random_fraction()) };
        *carried = PathState { free, last: carried.last.max(free + line.delay + jitter) };
        Some(carried.last)
    }
}

fn random_fraction() -> f64 {
    f64::from(getrandom::u32().unwrap_or_default()) / f64::from(u32::MAX)
}

/// Datagrams in the order in which they arrive.
#[derive(Debug)]
struct DelayQueue<T> {
    heap: BinaryHeap<Reverse<(Instant, u64)>>,
    of: HashMap<u64, T>,
    nth: u64,
}

impl<T> DelayQueue<T> {
    fn new() -> Self {
        Self { heap: BinaryHeap::new(), of: HashMap::new(), nth: 0 }
    }

    fn push(&mut self, due: Instant, datagram: T) {
        if self.heap.len() < MAX_IN_FLIGHT {
            self.heap.push(Reverse((due, self.nth)));
            self.of.insert(self.nth, datagram);
            self.nth += 1;
        }
    }

    fn next(&self) -> Option<Instant> {
        self.heap.peek().map(|Reverse((due, _))| *due)
    }

    fn pop_due(&mut self, now: Instant) -> Option<T> {
        self.next().filter(|due| *due <= now)?;
        let Reverse((_, nth)) = self.heap.pop()?;
        self.of.remove(&nth)
    }
}

/// A datagram to be sent.
#[derive(Debug)]
struct Outgoing {
    to: SocketAddr,
    ecn: Option<EcnCodepoint>,
    src_ip: Option<IpAddr>,
    contents: Vec<u8>,
}

/// Datagrams that the real socket has received but whose emulated delay has not elapsed.
#[derive(Debug)]
struct Incoming {
    paths: Paths,
    queue: DelayQueue<(RecvMeta, Vec<u8>)>,
    timer: Pin<Box<Sleep>>,
    buffer: Vec<u8>,
}

impl Incoming {
    fn new() -> Self {
        let timer = Box::pin(sleep_until(Instant::now()));
        Self { paths: Paths::default(), queue: DelayQueue::new(), timer, buffer: Vec::new() }
    }
}

#[derive(Debug)]
struct WanSocket {
    site: WanSite,
    inner: Arc<dyn AsyncUdpSocket>,
    paths: Mutex<Paths>,
    outgoing: mpsc::Sender<(Instant, Outgoing)>,
    incoming: Option<Mutex<Incoming>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl WanSocket {
    fn new(site: WanSite, inner: Arc<dyn AsyncUdpSocket>, incoming: Option<Mutex<Incoming>>) -> Self {
        let (outgoing, receiver) = mpsc::channel(MAX_IN_FLIGHT);
        tokio::spawn(deliver(inner.clone(), receiver));
        Self { site, inner, paths: Mutex::default(), outgoing, incoming }
    }

    /// Moves datagrams from the real socket into the delay queue.
    fn drain_inner(&self, incoming: &mut Incoming, cx: &mut Context<'_>, longest: usize) -> io::Result<()> {
        let mut buffer = std::mem::take(&mut incoming.buffer);
        buffer.resize(longest, 0);
        // Bounded, so that a flood cannot keep this loop running.
        for _ in 0..MAX_IN_FLIGHT {
            let mut meta = [RecvMeta::default()];
            match self.inner.poll_recv(cx, &mut [IoSliceMut::new(&mut buffer)], &mut meta) {
                Poll::Pending => break,
                Poll::Ready(Err(error)) => return Err(error),
                Poll::Ready(Ok(_)) => {}
            }
            let ([meta], now) = (meta, Instant::now());
            let line = self.site.line(meta.addr);
            // The kernel may have joined several datagrams.
            for datagram in buffer[..meta.len].chunks(meta.stride.max(1)) {
                let len = datagram.len();
                let due = line.as_ref().map_or(Some(now), |line| incoming.paths.schedule(now, meta.addr, line, len));
                if let Some(due) = due {
                    incoming.queue.push(due, (RecvMeta { len, stride: len, ..meta }, datagram.to_vec()));
                }
            }
        }
        incoming.buffer = buffer;
        Ok(())
    }
}

impl AsyncUdpSocket for WanSocket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        self.inner.clone().create_io_poller()
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        let Some(line) = self.site.line(transmit.destination) else { return self.inner.try_send(transmit) };
        let now = Instant::now();
        let due = lock(&self.paths).schedule(now, transmit.destination, &line, transmit.contents.len());
        let Some(due) = due else { return Ok(()) };
        if due - now <= TIMER_RESOLUTION {
            return self.inner.try_send(transmit);
        }
        let sent = Outgoing {
            to: transmit.destination,
            ecn: transmit.ecn,
            src_ip: transmit.src_ip,
            contents: transmit.contents.to_vec(),
        };
        match self.outgoing.try_send((due, sent)) {
            // A full path drops datagrams, as a router does.
            Ok(()) | Err(TrySendError::Full(_)) => Ok(()),
            Err(TrySendError::Closed(_)) => Err(io::ErrorKind::BrokenPipe.into()),
        }
    }

    fn poll_recv(
        &self,
        cx: &mut Context<'_>,
        bufs: &mut [IoSliceMut<'_>],
        meta: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let Some(incoming) = &self.incoming else { return self.inner.poll_recv(cx, bufs, meta) };
        let mut incoming = lock(incoming);
        self.drain_inner(&mut incoming, cx, bufs.first().map_or(0, |buffer| buffer.len()))?;
        loop {
            let (now, mut count) = (Instant::now() + TIMER_RESOLUTION, 0);
            while count < bufs.len().min(meta.len())
                && let Some((about, contents)) = incoming.queue.pop_due(now)
            {
                bufs[count][..contents.len()].copy_from_slice(&contents);
                meta[count] = about;
                count += 1;
            }
            if count > 0 {
                return Poll::Ready(Ok(count));
            }
            let Some(due) = incoming.queue.next() else { return Poll::Pending };
            incoming.timer.as_mut().reset(due);
            std::task::ready!(incoming.timer.as_mut().poll(cx));
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.inner.local_addr()
    }

    fn max_receive_segments(&self) -> usize {
        self.inner.max_receive_segments()
    }

    fn may_fragment(&self) -> bool {
        self.inner.may_fragment()
    }
}

/// Sends each datagram at its emulated arrival time, and drains the queue after the socket is dropped.
async fn deliver(inner: Arc<dyn AsyncUdpSocket>, mut outgoing: mpsc::Receiver<(Instant, Outgoing)>) {
    let (mut queue, mut poller, mut open) = (DelayQueue::new(), inner.clone().create_io_poller(), true);
    while open || queue.next().is_some() {
        let next = queue.next();
        tokio::select! {
            sent = outgoing.recv(), if open => match sent {
                Some((due, sent)) => queue.push(due, sent),
                None => open = false,
            },
            () = sleep_until(next.unwrap_or_else(Instant::now)), if next.is_some() => {}
        }
        while let Some(sent) = queue.pop_due(Instant::now()) {
            let Outgoing { to: destination, ecn, src_ip, contents } = &sent;
            let transmit =
                Transmit { destination: *destination, ecn: *ecn, contents, segment_size: None, src_ip: *src_ip };
            while let Err(error) = inner.try_send(&transmit) {
                // Any other error drops the datagram, which UDP permits.
                if error.kind() != io::ErrorKind::WouldBlock
                    || poll_fn(|cx| poller.as_mut().poll_writable(cx)).await.is_err()
                {
                    break;
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HERE: SocketAddr = SocketAddr::new(IpAddr::V4(std::net::Ipv4Addr::LOCALHOST), 7);

    fn line() -> NetworkPath {
        NetworkPath {
            cut: false,
            delay: Duration::from_millis(50),
            jitter: Duration::ZERO,
            loss: 0.0,
            bytes_per_s: None,
        }
    }

    #[test]
    fn datagrams_are_delayed_and_never_reordered() {
        let (mut paths, now) = (Paths::default(), Instant::now());
        let jittery = NetworkPath { jitter: Duration::from_millis(30), ..line() };
        let due: Vec<Instant> = (0..100).map(|_| paths.schedule(now, HERE, &jittery, 1_000).unwrap()).collect();
        assert!(due.is_sorted() && due[0] >= now + line().delay && due[99] <= now + Duration::from_millis(80));
        assert_eq!(paths.schedule(now, HERE, &NetworkPath { cut: true, ..line() }, 1), None);
        let lossy = NetworkPath { loss: 0.5, ..line() };
        let through = (0..1_000).filter(|_| paths.schedule(now, HERE, &lossy, 1).is_some()).count();
        assert!((350..650).contains(&through), "{through}");
    }

    #[test]
    fn datagrams_over_the_ethernet_mtu_are_dropped() {
        let (mut paths, now) = (Paths::default(), Instant::now());
        for (to, most) in [("127.0.0.1:7", 1_472), ("[::ffff:127.0.0.1]:7", 1_472), ("[::1]:7", 1_452)] {
            let mut fits = |bytes| paths.schedule(now, to.parse().unwrap(), &line(), bytes).is_some();
            assert!(fits(most) && !fits(most + 1), "{to}");
        }
    }

    #[test]
    fn a_rate_limited_path_queues_and_then_drops() {
        let (mut paths, now) = (Paths::default(), Instant::now());
        let slow = NetworkPath { bytes_per_s: Some(100_000.0), ..line() };
        let due: Vec<Option<Instant>> = (0..100).map(|_| paths.schedule(now, HERE, &slow, 1_000)).collect();
        assert_eq!(due[0], Some(now + Duration::from_millis(60)));
        assert_eq!(due.iter().flatten().count(), 21, "one every 10 ms, and a fifth of a second's worth waits");
        assert!(paths.schedule(now + Duration::from_secs(1), HERE, &slow, 1_000).is_some(), "later it is free again");
    }
}
