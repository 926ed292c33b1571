//! Counts the packets at a cluster's ports. That happens outside the servers, so that every release is measured alike.
//!
//! A packet socket gets the headers of these packets. The kernel filters out all others.

use generator::common::stats::figure;
use socket2::{Domain, SockFilter, Socket, Type};
use std::collections::BTreeMap;
use std::io::{self, ErrorKind, Read};
use std::net::Ipv4Addr;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const ETH_P_IP: u16 = 0x0800;
const IPPROTO_TCP: u8 = 6;
const IPPROTO_UDP: u8 = 17;
/// An IPv4 header without options, and the two ports.
const HEADER_BYTES: u8 = 24;
/// The socket is read in batches, because a wake-up for each packet would add to the latencies.
const READ_INTERVAL: Duration = Duration::from_millis(5);
const BUFFER_BYTES: usize = 4 << 20;

/// The ports of a packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Route {
    Udp { from: u16, to: u16 },
    Tcp { from: u16, to: u16 },
}

/// The traffic on a route in a second.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Flow {
    pub packets: f64,
    /// With the headers of IP and of UDP or TCP.
    pub bytes: f64,
}

/// An open packet socket.
pub struct Capture(Socket);

impl Capture {
    /// Captures the packets from and to the ports `udp` and `tcp`. `None` without `CAP_NET_RAW`.
    pub fn open(udp: &[u16], tcp: &[u16]) -> io::Result<Option<Self>> {
        let program: Vec<_> = filter(udp, tcp).into_iter().map(Op::encode).collect();
        let socket = match Socket::new(Domain::PACKET, Type::DGRAM, Some(i32::from(ETH_P_IP.to_be()).into())) {
            Err(error) if error.kind() == ErrorKind::PermissionDenied => return Ok(None),
            socket => socket?,
        };
        socket.attach_filter(&program)?;
        socket.set_recv_buffer_size(BUFFER_BYTES)?;
        socket.set_nonblocking(true)?;

        // These may have come before the filter.
        let capture = Self(socket);
        capture.drain(&mut BTreeMap::new())?;
        Ok(Some(capture))
    }

    /// Whether `net.core.rmem_max` has limited the buffer, so that a burst may overflow it.
    pub fn has_small_buffer(&self) -> io::Result<bool> {
        Ok(self.0.recv_buffer_size()? < BUFFER_BYTES)
    }

    /// Counts for this long.
    pub async fn over(self, time: Duration) -> io::Result<BTreeMap<Route, Flow>> {
        let (begun, mut flows) = (Instant::now(), BTreeMap::new());
        while begun.elapsed() < time {
            sleep(READ_INTERVAL).await;
            self.drain(&mut flows)?;
        }

        let seconds = begun.elapsed().as_secs_f64();
        for flow in flows.values_mut() {
            *flow = Flow { packets: flow.packets / seconds, bytes: flow.bytes / seconds };
        }
        Ok(flows)
    }

    /// Adds the waiting packets to `totals`.
    fn drain(&self, totals: &mut BTreeMap<Route, Flow>) -> io::Result<()> {
        let mut header = [0; HEADER_BYTES as usize];
        loop {
            match (&self.0).read(&mut header) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(()),
                read => read?,
            };

            let word = |at: usize| u16::from_be_bytes([header[at], header[at + 1]]);
            let (from, to) = (word(20), word(22));
            let route = if header[9] == IPPROTO_UDP { Route::Udp { from, to } } else { Route::Tcp { from, to } };
            let total = totals.entry(route).or_default();
            total.packets += 1.0;
            total.bytes += figure(word(2).into());
        }
    }
}

/// An instruction of classic BPF, on an IPv4 packet without options.
#[derive(Clone, Copy, Debug)]
enum Op {
    LoadProtocol,
    /// The first byte of the destination's address.
    LoadNetwork,
    LoadSourcePort,
    LoadDestinationPort,
    Skip(usize),
    SkipIf(u32),
    SkipUnless(u32),
    Accept,
    Reject,
}

impl Op {
    fn encode(self) -> SockFilter {
        match self {
            Self::LoadProtocol => SockFilter::new(0x30, 0, 0, 9),
            Self::LoadNetwork => SockFilter::new(0x30, 0, 0, 16),
            Self::LoadSourcePort => SockFilter::new(0x28, 0, 0, 20),
            Self::LoadDestinationPort => SockFilter::new(0x28, 0, 0, 22),
            // The kernel refuses a program that jumps beyond its end.
            Self::Skip(count) => SockFilter::new(0x05, 0, 0, count.try_into().unwrap_or(u32::MAX)),
            Self::SkipIf(value) => SockFilter::new(0x15, 1, 0, value),
            Self::SkipUnless(value) => SockFilter::new(0x15, 0, 1, value),
            Self::Accept => SockFilter::new(0x06, 0, 0, HEADER_BYTES.into()),
            Self::Reject => SockFilter::new(0x06, 0, 0, 0),
        }
    }
}

fn filter(udp: &[u16], tcp: &[u16]) -> Vec<Op> {
    let accept = |load, ports: &[u16]| {
        let tests = ports.iter().flat_map(|port| [Op::SkipUnless((*port).into()), Op::Accept]);
        [load].into_iter().chain(tests).collect::<Vec<_>>()
    };
    let datagrams = [accept(Op::LoadDestinationPort, udp), accept(Op::LoadSourcePort, udp), vec![Op::Reject]].concat();

    [
        vec![Op::LoadNetwork, Op::SkipIf(Ipv4Addr::LOCALHOST.octets()[0].into()), Op::Reject],
        vec![Op::LoadProtocol, Op::SkipIf(IPPROTO_UDP.into()), Op::Skip(datagrams.len())],
        datagrams,
        vec![Op::SkipIf(IPPROTO_TCP.into()), Op::Reject],
        accept(Op::LoadSourcePort, tcp),
        accept(Op::LoadDestinationPort, tcp),
        vec![Op::Reject],
    ]
    .concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::{TcpListener, TcpStream, UdpSocket};

    #[test]
    #[ignore = "needs root"]
    fn only_packets_at_the_listed_ports_count_and_each_once() {
        let sockets = ["127.0.0.1:0", "127.0.1.1:0", "127.0.0.1:0"].map(|address| UdpSocket::bind(address).unwrap());
        let [from, to, _unlisted] = sockets.each_ref().map(|socket| socket.local_addr().unwrap().port());
        assert!(harness::procfs::udp_ports(std::process::id()).unwrap().contains(&to));
        let listeners = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
        let server = listeners[0].local_addr().unwrap().port();

        let capture = Capture::open(&[to], &[server]).unwrap().expect("CAP_NET_RAW");
        for socket in &sockets {
            sockets[0].send_to(&[0; 100], socket.local_addr().unwrap()).unwrap();
            socket.recv(&mut [0; 100]).unwrap();
        }
        let streams = listeners.each_ref().map(|listener| TcpStream::connect(listener.local_addr().unwrap()).unwrap());
        let client = streams[0].local_addr().unwrap().port();

        let mut totals = BTreeMap::new();
        capture.drain(&mut totals).unwrap();
        assert_eq!(totals.remove(&Route::Udp { from, to }), Some(Flow { packets: 1.0, bytes: 20.0 + 8.0 + 100.0 }));
        let handshake = [Route::Tcp { from: client, to: server }, Route::Tcp { from: server, to: client }];
        assert!(totals.len() == 2 && handshake.iter().all(|route| totals.contains_key(route)), "{totals:?}");
    }
}
