//! The kernel's memory for the connections of a listener, from `sock_diag(7)`. It is not part of the process's resident memory.
//!
//! One dump covers all connections, also closed ones whose data is still unsent, without a system call for each.

use socket2::{Domain, Protocol, Socket, Type};
use std::io::{self, ErrorKind, Read};
use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, Instant};

/// A socket's own structures: the TCP state, the file, the inode and the entry in epoll.
const STRUCTURE_BYTES: usize = 4 << 10;
/// The kernel sends a dump in datagrams of at most this size.
const DATAGRAM_BYTES: usize = 32 << 10;
const TIMEOUT: Duration = Duration::from_secs(5);
/// A dump is repeated when the machine's TCP sockets have grown or shrunk by this many pages of memory, and after this time.
const NOTABLE_PAGES: usize = 1_024;
const MAX_DUMP_AGE: Duration = Duration::from_secs(15);

// From `linux/netlink.h`, `linux/sock_diag.h` and `linux/inet_diag.h`.
const AF_NETLINK: i32 = 16;
const NETLINK_SOCK_DIAG: i32 = 4;
const SOCK_DIAG_BY_FAMILY: u16 = 20;
const NLM_F_REQUEST_DUMP: u16 = 0x301;
const NLMSG_DONE: u16 = 3;
const INET_DIAG_SKMEMINFO: u16 = 7;
/// All but `TCP_SYN_RECV`, `TCP_TIME_WAIT` and `TCP_LISTEN`, which have no buffers.
const STATES: u32 = 0xfff & !(1 << 3 | 1 << 6 | 1 << 10);
/// The sizes of `nlmsghdr`, `inet_diag_req_v2`, `inet_diag_msg` and `rtattr`.
const HEADER_BYTES: usize = 16;
const REQUEST_BYTES: usize = 56;
const SOCKET_BYTES: usize = 72;
const ATTRIBUTE_HEADER_BYTES: usize = 4;
/// The offset of `id.idiag_src` in `inet_diag_msg`.
const SOURCE_OFFSET: usize = 8;
/// `SK_MEMINFO_RMEM_ALLOC`, `SK_MEMINFO_FWD_ALLOC` and `SK_MEMINFO_WMEM_QUEUED`, whose sum a control group is charged.
const CHARGED_COUNTERS: [usize; 3] = [0, 4, 5];

/// Spares most dumps while the connections are steady. One for 8,000 sockets takes as long as a dozen commands, and delays others.
#[derive(Debug, Default)]
pub struct DumpSchedule {
    /// The time of the last dump, and [`machine_pages`] before it.
    last: Option<(Instant, usize)>,
}

impl DumpSchedule {
    /// Whether a dump is due; if so, it counts as made.
    pub fn is_due(&mut self, now: Instant, pages: Option<usize>) -> bool {
        if let Some(((at, before), pages)) = self.last.zip(pages)
            && now - at < MAX_DUMP_AGE
            && pages.abs_diff(before) < NOTABLE_PAGES
        {
            return false;
        }
        self.last = pages.map(|pages| (now, pages));
        true
    }
}

/// The buffers of all TCP sockets of the machine, and one page for each socket. The kernel keeps both as counters.
pub fn machine_pages() -> Option<usize> {
    let text = std::fs::read_to_string("/proc/net/sockstat").ok()?;
    let words = text.lines().find_map(|line| line.strip_prefix("TCP:"))?.split_whitespace();
    let counter = |name| words.clone().skip_while(|word| *word != name).nth(1)?.parse::<usize>().ok();
    // Some sandboxes report only zeros, although the listener is a socket.
    Some(counter("alloc")? + counter("mem")?).filter(|pages| *pages > 0)
}

/// Blocks for a time that grows with the machine's connections.
pub fn measure(listener: SocketAddr) -> io::Result<usize> {
    let mut kernel = Socket::new(Domain::from(AF_NETLINK), Type::DGRAM, Some(Protocol::from(NETLINK_SOCK_DIAG)))?;
    kernel.set_read_timeout(Some(TIMEOUT))?;
    kernel.send(&request(listener))?;

    let mut total = 0;
    let mut buffer = vec![0; DATAGRAM_BYTES];
    loop {
        let length = kernel.read(&mut buffer)?;
        let mut rest = &buffer[..length];
        while !rest.is_empty() {
            let length = u32::from_ne_bytes(field(rest, 0)?) as usize;
            let body = rest.get(HEADER_BYTES..length).ok_or(ErrorKind::InvalidData)?;
            match u16::from_ne_bytes(field(rest, 4)?) {
                SOCK_DIAG_BY_FAMILY if is_at(listener.ip(), body) => total += STRUCTURE_BYTES + buffer_bytes(body)?,
                SOCK_DIAG_BY_FAMILY => {}
                // Both the end and an error carry a negative `errno`, or 0.
                kind => {
                    let status = i32::from_ne_bytes(field(body, 0)?);
                    let is_complete = kind == NLMSG_DONE && status == 0;
                    return if is_complete { Ok(total) } else { Err(io::Error::from_raw_os_error(-status)) };
                }
            }
            rest = rest.get(length.next_multiple_of(4)..).unwrap_or_default();
        }
    }
}

/// Asks for the TCP sockets with the listener's family and port.
fn request(listener: SocketAddr) -> Vec<u8> {
    let length = HEADER_BYTES + REQUEST_BYTES;
    let family = i32::from(Domain::for_address(listener)).to_le_bytes()[0];
    let protocol = i32::from(Protocol::TCP).to_le_bytes()[0];

    let mut request = Vec::with_capacity(length);
    request.extend(u32::try_from(length).unwrap_or_default().to_ne_bytes());
    request.extend(SOCK_DIAG_BY_FAMILY.to_ne_bytes());
    request.extend(NLM_F_REQUEST_DUMP.to_ne_bytes());
    request.resize(HEADER_BYTES, 0);

    request.extend([family, protocol, 1 << (INET_DIAG_SKMEMINFO - 1), 0]);
    request.extend(STATES.to_ne_bytes());
    request.extend(listener.port().to_be_bytes());
    request.resize(length, 0);
    request
}

/// Another process may listen on the same port of another address.
fn is_at(listener: IpAddr, socket: &[u8]) -> bool {
    let source = socket.get(SOURCE_OFFSET..).unwrap_or_default();
    match listener {
        _ if listener.is_unspecified() => true,
        IpAddr::V4(ip) => source.starts_with(&ip.octets()),
        IpAddr::V6(ip) => source.starts_with(&ip.octets()),
    }
}

fn buffer_bytes(socket: &[u8]) -> io::Result<usize> {
    let mut attributes = socket.get(SOCKET_BYTES..).unwrap_or_default();
    while !attributes.is_empty() {
        let length = usize::from(u16::from_ne_bytes(field(attributes, 0)?));
        let value = attributes.get(ATTRIBUTE_HEADER_BYTES..length).ok_or(ErrorKind::InvalidData)?;
        if u16::from_ne_bytes(field(attributes, 2)?) == INET_DIAG_SKMEMINFO {
            // The forward allocation can be negative for a moment.
            let counter = |index: usize| Ok(usize::try_from(i32::from_ne_bytes(field(value, 4 * index)?)).unwrap_or(0));
            return CHARGED_COUNTERS.into_iter().map(counter).sum();
        }
        attributes = attributes.get(length.next_multiple_of(4)..).unwrap_or_default();
    }
    Ok(0)
}

fn field<const N: usize>(bytes: &[u8], offset: usize) -> io::Result<[u8; N]> {
    Ok(*bytes.get(offset..).and_then(<[u8]>::first_chunk).ok_or(ErrorKind::InvalidData)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;
    use std::net::{TcpListener, TcpStream};

    #[test]
    fn a_dump_is_due_after_growth_or_time_and_whenever_the_counters_are_unknown() {
        let start = Instant::now();
        let mut schedule = DumpSchedule::default();
        let readings =
            [(0, Some(10)), (1, Some(900)), (2, Some(1_100)), (16, Some(1_100)), (17, Some(1_100)), (18, None)];
        let due = readings.map(|(second, pages)| schedule.is_due(start + Duration::from_secs(second), pages));
        assert_eq!(due, [true, false, true, false, true, true]);
    }

    #[test]
    fn unsent_data_counts_for_its_own_listener_also_after_a_close() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        assert_eq!(measure(address).unwrap(), 0);

        let client = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
        client.set_recv_buffer_size(4 << 10).unwrap();
        client.connect(&address.into()).unwrap();
        let mut served: TcpStream = listener.accept().unwrap().0;
        served.set_nonblocking(true).unwrap();
        let written: usize = std::iter::from_fn(|| served.write(&[0; 4_096]).ok()).sum();
        drop(served);

        assert!(measure(address).unwrap() > written / 2, "of {written}");
        assert_eq!(measure(SocketAddr::from(([127, 0, 0, 2], address.port()))).unwrap(), 0);
    }
}
