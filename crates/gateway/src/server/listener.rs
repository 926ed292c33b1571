//! The port. It is bound before anything else is started, so that a conflict is reported at once and plainly.

use crate::error::BindError;
use socket2::{Domain, Protocol, Socket, Type};
use std::io;
use std::net::{SocketAddr, TcpListener};

/// How many connections may wait to be accepted, if the system allows so many. They wait for a moment only, but thousands may come at once.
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

/// Listens as tokio does: a port that this program has just released can be bound again at once.
fn listen(addr: SocketAddr) -> io::Result<TcpListener> {
    let socket = Socket::new(Domain::for_address(addr), Type::STREAM, Some(Protocol::TCP))?;
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    socket.bind(&addr.into())?;
    socket.listen(BACKLOG)?;
    Ok(socket.into())
}
