//! Sockets that are far from each other, although they are on one machine: datagrams take as long, and get lost as
//! often, as [`crate::wan`] says.
//!
//! A node delays what it sends to other nodes. It does not know where its clients are, so a client delays both what it
//! sends and what it receives. Datagrams of one line never overtake each other. A line that is asked for more than it
//! can carry drops what would wait for longer than a router's buffer holds. Every line has Ethernet's MTU, so path MTU
//! discovery ends where it would on a real path, not at what loopback carries.

use crate::wan::{Line, Wan, WanFile};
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

/// How often the file is read again.
const LOOK: Duration = Duration::from_millis(200);
/// What takes no longer than this is not delayed: timers are not that exact.
const AT_ONCE: Duration = Duration::from_micros(500);
/// As much time's worth of datagrams waits for a slow line; more are dropped.
const BUFFER: Duration = Duration::from_millis(200);
/// The most datagrams under way in one direction; more are dropped.
const UNDER_WAY: usize = 65_536;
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

/// A place in an emulated network. Clones share what is known of the network, which follows changes to its file.
#[derive(Clone, Debug)]
pub struct Far {
    region: RegionName,
    wan: Arc<RwLock<Wan>>,
}

impl Far {
    /// A place in this region. Call it inside a tokio runtime, in which a task then follows the file.
    pub fn new(path: &Path, region: &str) -> Result<Self, WanError> {
        let (wan, region) = (read(path)?, region.parse()?);
        wan.regions().check(&region)?;
        let wan = Arc::new(RwLock::new(wan));
        tokio::spawn(follow(path.to_owned(), Arc::downgrade(&wan)));
        Ok(Self { region, wan })
    }

    /// The line to the node at this address, or from it: they are alike. `None`: no node is there.
    fn line(&self, node: SocketAddr) -> Option<Line> {
        let wan = self.wan.read().unwrap_or_else(PoisonError::into_inner);
        wan.line(&self.region, wan.region_of(node)?).ok()
    }

    /// Puts a node's socket there.
    pub(crate) fn node(self, near: Arc<dyn AsyncUdpSocket>) -> Arc<dyn AsyncUdpSocket> {
        Arc::new(FarSocket::new(self, near, None))
    }

    /// Puts a client's socket there.
    pub(crate) fn client(self, near: Arc<dyn AsyncUdpSocket>) -> Arc<dyn AsyncUdpSocket> {
        Arc::new(FarSocket::new(self, near, Some(Mutex::new(Arriving::new()))))
    }
}

/// Reads the file again and again, until nobody needs it. While it has a mistake, the network stays as it was.
async fn follow(path: PathBuf, wan: Weak<RwLock<Wan>>) {
    let (mut look, mut trouble) = (interval(LOOK), None);
    loop {
        look.tick().await;
        let Some(wan) = wan.upgrade() else { return };
        match read(&path) {
            Ok(now) => {
                trouble = None;
                if *wan.read().unwrap_or_else(PoisonError::into_inner) != now {
                    *wan.write().unwrap_or_else(PoisonError::into_inner) = now;
                }
            }
            Err(error) => {
                let error = error.to_string();
                if trouble.as_ref() != Some(&error) {
                    tracing::warn!(%error, "the emulated network stays as it was");
                    trouble = Some(error);
                }
            }
        }
    }
}

/// What a line has carried.
#[derive(Clone, Copy, Debug)]
struct Carried {
    /// When it is free again.
    free: Instant,
    /// When the last datagram arrives.
    last: Instant,
}

/// All lines of a socket in one direction, by the address at the other end.
#[derive(Debug, Default)]
struct Lines(HashMap<SocketAddr, Carried>);

impl Lines {
    /// When a datagram that enters the line now comes out; `None`: it is lost.
    fn carry(&mut self, now: Instant, to: SocketAddr, line: &Line, bytes: usize) -> Option<Instant> {
        let headers = if to.ip().to_canonical().is_ipv4() { 20 + 8 } else { 40 + 8 };
        if line.cut || bytes + headers > MTU || (line.loss > 0.0 && drawn() < line.loss) {
            return None;
        }
        let carried = self.0.entry(to).or_insert(Carried { free: now, last: now });
        #[allow(clippy::cast_precision_loss, reason = "datagrams are small")]
        let takes = line.bytes_per_s.map_or(Duration::ZERO, |rate| Duration::from_secs_f64(bytes as f64 / rate));
        let free = carried.free.max(now) + takes;
        if free - now > BUFFER + takes {
            return None;
        }
        let jitter = if line.jitter.is_zero() { Duration::ZERO } else { line.jitter.mul_f64(drawn()) };
        *carried = Carried { free, last: carried.last.max(free + line.delay + jitter) };
        Some(carried.last)
    }
}

/// A random number from 0 to 1.
fn drawn() -> f64 {
    f64::from(getrandom::u32().unwrap_or_default()) / f64::from(u32::MAX)
}

/// Datagrams in the order in which they arrive.
#[derive(Debug)]
struct Queue<T> {
    heap: BinaryHeap<Reverse<(Instant, u64)>>,
    of: HashMap<u64, T>,
    nth: u64,
}

impl<T> Queue<T> {
    fn new() -> Self {
        Self { heap: BinaryHeap::new(), of: HashMap::new(), nth: 0 }
    }

    fn push(&mut self, due: Instant, datagram: T) {
        if self.heap.len() < UNDER_WAY {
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
struct Sent {
    to: SocketAddr,
    ecn: Option<EcnCodepoint>,
    src_ip: Option<IpAddr>,
    contents: Vec<u8>,
}

/// What has been received and has not arrived yet.
#[derive(Debug)]
struct Arriving {
    lines: Lines,
    queue: Queue<(RecvMeta, Vec<u8>)>,
    timer: Pin<Box<Sleep>>,
    buffer: Vec<u8>,
}

impl Arriving {
    fn new() -> Self {
        let timer = Box::pin(sleep_until(Instant::now()));
        Self { lines: Lines::default(), queue: Queue::new(), timer, buffer: Vec::new() }
    }
}

#[derive(Debug)]
struct FarSocket {
    far: Far,
    near: Arc<dyn AsyncUdpSocket>,
    lines: Mutex<Lines>,
    leaving: mpsc::Sender<(Instant, Sent)>,
    arriving: Option<Mutex<Arriving>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl FarSocket {
    fn new(far: Far, near: Arc<dyn AsyncUdpSocket>, arriving: Option<Mutex<Arriving>>) -> Self {
        let (leaving, left) = mpsc::channel(UNDER_WAY);
        tokio::spawn(deliver(near.clone(), left));
        Self { far, near, lines: Mutex::default(), leaving, arriving }
    }

    /// Takes what has come out of the real socket into the lines.
    fn take_in(&self, arriving: &mut Arriving, cx: &mut Context<'_>, longest: usize) -> io::Result<()> {
        let mut buffer = std::mem::take(&mut arriving.buffer);
        buffer.resize(longest, 0);
        // (Under a flood, this ends once as much has come as may be under way.)
        for _ in 0..UNDER_WAY {
            let mut meta = [RecvMeta::default()];
            match self.near.poll_recv(cx, &mut [IoSliceMut::new(&mut buffer)], &mut meta) {
                Poll::Pending => break,
                Poll::Ready(Err(error)) => return Err(error),
                Poll::Ready(Ok(_)) => {}
            }
            let ([meta], now) = (meta, Instant::now());
            let line = self.far.line(meta.addr);
            // The kernel may have joined several datagrams.
            for datagram in buffer[..meta.len].chunks(meta.stride.max(1)) {
                let len = datagram.len();
                let due = line.as_ref().map_or(Some(now), |line| arriving.lines.carry(now, meta.addr, line, len));
                if let Some(due) = due {
                    arriving.queue.push(due, (RecvMeta { len, stride: len, ..meta }, datagram.to_vec()));
                }
            }
        }
        arriving.buffer = buffer;
        Ok(())
    }
}

impl AsyncUdpSocket for FarSocket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        self.near.clone().create_io_poller()
    }

    fn try_send(&self, transmit: &Transmit<'_>) -> io::Result<()> {
        let Some(line) = self.far.line(transmit.destination) else { return self.near.try_send(transmit) };
        let now = Instant::now();
        let due = lock(&self.lines).carry(now, transmit.destination, &line, transmit.contents.len());
        let Some(due) = due else { return Ok(()) };
        if due - now <= AT_ONCE {
            return self.near.try_send(transmit);
        }
        let sent = Sent {
            to: transmit.destination,
            ecn: transmit.ecn,
            src_ip: transmit.src_ip,
            contents: transmit.contents.to_vec(),
        };
        match self.leaving.try_send((due, sent)) {
            // A full line drops datagrams, as a router does.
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
        let Some(arriving) = &self.arriving else { return self.near.poll_recv(cx, bufs, meta) };
        let mut arriving = lock(arriving);
        self.take_in(&mut arriving, cx, bufs.first().map_or(0, |buffer| buffer.len()))?;
        loop {
            let (now, mut count) = (Instant::now() + AT_ONCE, 0);
            while count < bufs.len().min(meta.len())
                && let Some((about, contents)) = arriving.queue.pop_due(now)
            {
                bufs[count][..contents.len()].copy_from_slice(&contents);
                meta[count] = about;
                count += 1;
            }
            if count > 0 {
                return Poll::Ready(Ok(count));
            }
            let Some(due) = arriving.queue.next() else { return Poll::Pending };
            arriving.timer.as_mut().reset(due);
            std::task::ready!(arriving.timer.as_mut().poll(cx));
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.near.local_addr()
    }

    fn max_receive_segments(&self) -> usize {
        self.near.max_receive_segments()
    }

    fn may_fragment(&self) -> bool {
        self.near.may_fragment()
    }
}

/// Sends each datagram when it would have arrived. Once the socket is gone, this still sends what is under way.
async fn deliver(near: Arc<dyn AsyncUdpSocket>, mut leaving: mpsc::Receiver<(Instant, Sent)>) {
    let (mut queue, mut poller, mut open) = (Queue::new(), near.clone().create_io_poller(), true);
    while open || queue.next().is_some() {
        let next = queue.next();
        tokio::select! {
            sent = leaving.recv(), if open => match sent {
                Some((due, sent)) => queue.push(due, sent),
                None => open = false,
            },
            () = sleep_until(next.unwrap_or_else(Instant::now)), if next.is_some() => {}
        }
        while let Some(sent) = queue.pop_due(Instant::now()) {
            let Sent { to: destination, ecn, src_ip, contents } = &sent;
            let transmit =
                Transmit { destination: *destination, ecn: *ecn, contents, segment_size: None, src_ip: *src_ip };
            while let Err(error) = near.try_send(&transmit) {
                // Any other error loses the datagram, which can happen to every one.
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

    fn line() -> Line {
        Line { cut: false, delay: Duration::from_millis(50), jitter: Duration::ZERO, loss: 0.0, bytes_per_s: None }
    }

    #[test]
    fn datagrams_take_their_time_and_never_overtake() {
        let (mut lines, now) = (Lines::default(), Instant::now());
        let jittery = Line { jitter: Duration::from_millis(30), ..line() };
        let due: Vec<Instant> = (0..100).map(|_| lines.carry(now, HERE, &jittery, 1_000).unwrap()).collect();
        assert!(due.is_sorted() && due[0] >= now + line().delay && due[99] <= now + Duration::from_millis(80));
        assert_eq!(lines.carry(now, HERE, &Line { cut: true, ..line() }, 1), None);
        let lossy = Line { loss: 0.5, ..line() };
        let through = (0..1_000).filter(|_| lines.carry(now, HERE, &lossy, 1).is_some()).count();
        assert!((350..650).contains(&through), "{through}");
    }

    #[test]
    fn a_line_drops_datagrams_that_do_not_fit_an_ethernet_frame() {
        let (mut lines, now) = (Lines::default(), Instant::now());
        for (to, most) in [("127.0.0.1:7", 1_472), ("[::ffff:127.0.0.1]:7", 1_472), ("[::1]:7", 1_452)] {
            let mut fits = |bytes| lines.carry(now, to.parse().unwrap(), &line(), bytes).is_some();
            assert!(fits(most) && !fits(most + 1), "{to}");
        }
    }

    #[test]
    fn a_slow_line_delays_what_it_is_given_and_drops_what_is_too_much() {
        let (mut lines, now) = (Lines::default(), Instant::now());
        let slow = Line { bytes_per_s: Some(100_000.0), ..line() };
        let due: Vec<Option<Instant>> = (0..100).map(|_| lines.carry(now, HERE, &slow, 1_000)).collect();
        assert_eq!(due[0], Some(now + Duration::from_millis(60)));
        assert_eq!(due.iter().flatten().count(), 21, "one every 10 ms, and a fifth of a second's worth waits");
        assert!(lines.carry(now + Duration::from_secs(1), HERE, &slow, 1_000).is_some(), "later it is free again");
    }
}
