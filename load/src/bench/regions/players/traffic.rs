//! The bytes between regions. They are counted outside the servers, so that every release is measured alike.
//!
//! A packet socket gets the IP header of each datagram between the cluster's sockets in two regions. The kernel filters out all others.

use crate::Failure;
use crate::bench::deployment::Deployment;
use crate::common::stats::figure;
use harness::procfs;
use serde::Serialize;
use socket2::{Domain, SockFilter, Socket, Type};
use std::collections::BTreeMap;
use std::io::{self, ErrorKind, Read};
use std::net::Ipv4Addr;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const ETH_P_IP: u16 = 0x0800;
const IPPROTO_UDP: u32 = 17;
/// The socket is read in batches, because a wake-up for each datagram would add to the latencies.
const READ_INTERVAL: Duration = Duration::from_millis(5);
const BUFFER_BYTES: usize = 4 << 20;
/// The empty cluster is measured for this long, at most so many times.
const EMPTY_WINDOW: Duration = Duration::from_secs(3);
const EMPTY_WINDOWS: u32 = 5;

/// Bytes a second, in both directions.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Rates {
    /// Of nodes and their gateways, with IP and UDP headers; `None` without `CAP_NET_RAW`.
    pub quic: Option<f64>,
    /// The payload of the players' connections.
    pub tcp: f64,
}

#[derive(Debug, Serialize)]
pub struct Traffic {
    pub empty: Rates,
    pub loaded: Rates,
    /// Bytes for each player and second: all of them, and without those of the empty cluster.
    pub gross: Option<f64>,
    pub net: Option<f64>,
}

impl Traffic {
    pub fn new(empty: Rates, loaded: Rates, players: u32) -> Self {
        let each = |rates: Rates| Some((rates.quic? + rates.tcp) / f64::from(players));
        Self { empty, loaded, gross: each(loaded), net: each(loaded).zip(each(empty)).map(|(all, base)| all - base) }
    }
}

/// Measures the empty cluster until its traffic stops falling. Subtracting that of its start would make the players look cheap.
pub async fn at_rest(deployment: &Deployment) -> Result<Rates, Failure> {
    let mut last = over(deployment, EMPTY_WINDOW).await?;
    for _ in 1..EMPTY_WINDOWS {
        let before = std::mem::replace(&mut last, over(deployment, EMPTY_WINDOW).await?);
        if last.quic >= before.quic.map(|rate| 0.95 * rate) {
            break;
        }
    }
    Ok(last)
}

/// Measures from now on for this long.
pub async fn over(deployment: &Deployment, time: Duration) -> Result<Rates, Failure> {
    let mut ports = BTreeMap::<_, Vec<u16>>::new();
    for node in &deployment.gateways {
        ports.entry(&node.region).or_default().extend(procfs::udp_ports(node.pid)?);
    }
    let socket = open(&ports.into_values().collect::<Vec<_>>())?;

    let (begun, tcp_before, mut quic) = (Instant::now(), deployment.network.crossed_bytes(), 0);
    while begun.elapsed() < time {
        sleep(READ_INTERVAL).await;
        quic += socket.as_ref().map_or(Ok(0), drain)?;
    }

    let rate = |bytes| figure(bytes) / begun.elapsed().as_secs_f64();
    Ok(Rates { quic: socket.map(|_| rate(quic)), tcp: rate(deployment.network.crossed_bytes() - tcp_before) })
}

/// A packet socket for the datagrams between these groups of ports; `None` if this process may not have one.
fn open(regions: &[Vec<u16>]) -> Result<Option<Socket>, Failure> {
    let program: Vec<_> = filter(regions).into_iter().map(Op::encode).collect();
    let socket = match Socket::new(Domain::PACKET, Type::DGRAM, Some(i32::from(ETH_P_IP.to_be()).into())) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => return Ok(None),
        socket => socket?,
    };
    socket.attach_filter(&program)?;
    socket.set_recv_buffer_size(BUFFER_BYTES)?;
    socket.set_nonblocking(true)?;

    // These may have come before the filter.
    drain(&socket)?;
    Ok(Some(socket))
}

/// The total length of the waiting packets.
fn drain(mut socket: &Socket) -> io::Result<u64> {
    let (mut total, mut header) = (0, [0; 4]);
    loop {
        match socket.read_exact(&mut header) {
            Ok(()) => total += u64::from(u16::from_be_bytes([header[2], header[3]])),
            Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(total),
            Err(error) => return Err(error),
        }
    }
}

/// An instruction of classic BPF, on an IPv4 packet without options.
#[derive(Clone, Copy, Debug)]
enum Op {
    LoadProtocol,
    LoadDestination,
    /// The source port and the destination port, as one word.
    LoadPorts,
    SkipIf(u32),
    SkipUnless(u32),
    Accept,
    Reject,
}

impl Op {
    fn encode(self) -> SockFilter {
        match self {
            Self::LoadProtocol => SockFilter::new(0x30, 0, 0, 9),
            Self::LoadDestination => SockFilter::new(0x20, 0, 0, 16),
            Self::LoadPorts => SockFilter::new(0x20, 0, 0, 20),
            Self::SkipIf(value) => SockFilter::new(0x15, 1, 0, value),
            Self::SkipUnless(value) => SockFilter::new(0x15, 0, 1, value),
            Self::Accept => SockFilter::new(0x06, 0, 0, 4),
            Self::Reject => SockFilter::new(0x06, 0, 0, 0),
        }
    }
}

fn filter(regions: &[Vec<u16>]) -> Vec<Op> {
    let mut program = vec![Op::LoadProtocol, Op::SkipIf(IPPROTO_UDP), Op::Reject];
    program.extend([Op::LoadDestination, Op::SkipIf(Ipv4Addr::LOCALHOST.to_bits()), Op::Reject, Op::LoadPorts]);
    for (from, to) in crossings(regions) {
        program.extend([Op::SkipUnless(u32::from(from) << 16 | u32::from(to)), Op::Accept]);
    }
    program.push(Op::Reject);
    program
}

/// All pairs of ports in different regions.
fn crossings(regions: &[Vec<u16>]) -> impl Iterator<Item = (u16, u16)> {
    regions.iter().flat_map(move |here| {
        let abroad = regions.iter().filter(move |there| *there != here).flatten();
        abroad.flat_map(move |to| here.iter().map(move |from| (*from, *to)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::UdpSocket;

    #[test]
    fn only_datagrams_between_regions_count_and_each_once() {
        let sockets = [(); 4].map(|()| UdpSocket::bind("127.0.0.1:0").unwrap());
        let [own, near, far, _unlisted] = sockets.each_ref().map(|socket| socket.local_addr().unwrap().port());
        assert!(procfs::udp_ports(std::process::id()).unwrap().contains(&own));
        let regions = [vec![own, near], vec![far]];
        assert_eq!(crossings(&regions).collect::<Vec<_>>(), [(own, far), (near, far), (far, own), (far, near)]);

        // The rest needs `CAP_NET_RAW`.
        let Some(capture) = open(&regions).unwrap() else { return };
        for to in &sockets {
            sockets[0].send_to(&[0; 100], to.local_addr().unwrap()).unwrap();
            to.recv(&mut [0; 100]).unwrap();
        }
        assert_eq!(drain(&capture).unwrap(), 20 + 8 + 100);
    }
}
