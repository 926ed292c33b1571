//! Binds the HTTP port. A node does this first, so that it reports a conflict before it starts anything else.

use crate::error::BindError;
use socket2::{Domain, Protocol, Socket, Type};
use std::io;
use std::net::{SocketAddr, TcpListener};

/// The accept backlog. Thousands of clients may connect at once.
const BACKLOG: i32 = 4_096;

/// Binds `addr`. Port 0 takes a free port, which the listener's `local_addr` then names.
pub fn bind(addr: SocketAddr) -> Result<TcpListener, BindError> {
    listen(addr).map_err(|source| match source.kind() {
        io::ErrorKind::AddrInUse => BindError::InUse { addr },
        io::ErrorKind::AddrNotAvailable => BindError::NotHere { addr },
        io::ErrorKind::PermissionDenied => BindError::NotAllowed { addr },
        _ => BindError::System { addr, source },
    })
}

/// Sets `SO_REUSEADDR`, as tokio does, so that a restarted node can bind its port at once.
fn listen(addr: SocketAddr) -> io::Result<TcpListener> {
    let socket = Socket::new(Domain::for_address(addr), Type::STREAM, Some(Protocol::TCP))?;
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    socket.bind(&addr.into())?;
    socket.listen(BACKLOG)?;
    Ok(socket.into())
}
