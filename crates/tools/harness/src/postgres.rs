//! A private PostgreSQL server, run from Debian's packages.

use crate::{Error, Ports, Process, Signal, TempDir, poll};
use std::ffi::OsString;
use std::fs::{self, Permissions};
use std::net::SocketAddr;
use std::os::unix::fs::{PermissionsExt, chown};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::mpsc;
use std::time::Duration;
use std::{env, io, thread};

const OLDEST_VERSION: u32 = 15;
/// The user and group `nobody`. PostgreSQL refuses to run as root.
const NOBODY: u32 = 65_534;
const TIMEOUT: Duration = Duration::from_mins(2);

/// A server with default durability on a loopback port. It stops when it is dropped, or when this process dies.
#[derive(Debug)]
pub struct Postgres {
    server: Server,
    installation: Installation,
    address: SocketAddr,
    directory: TempDir,
    ports: Ports,
}

impl Postgres {
    /// The password in [`Self::url`].
    pub const PASSWORD: &str = "woolly-mammoth";

    /// Starts a server among the system's temporary files.
    pub fn start() -> Result<Self, Error> {
        // Root's own temporary directory may be closed to the server's user.
        let is_open = |path: &Path| path.metadata().is_ok_and(|found| found.permissions().mode() & 0o001 != 0);
        let parent = env::temp_dir();
        Self::start_in(if !is_root() || parent.ancestors().all(is_open) { &parent } else { Path::new("/tmp") })
    }

    /// Starts a server with its files in `parent`, which every user must be able to reach.
    pub fn start_in(parent: &Path) -> Result<Self, Error> {
        let (installation, ports) = (Installation::find()?, Ports::lease()?);
        let (directory, address) = (TempDir::new_in(parent, "postgres")?, ports.spare()?);
        give_to_server(directory.path(), 0o700)?;

        // The superuser has no password, so it can only connect through the socket in the private directory.
        let mut initdb = installation.command("initdb", directory.path());
        initdb.args(["--pgdata=data", "--username=postgres", "--auth-local=trust", "--auth-host=scram-sha-256"]);
        Process::run("initdb", initdb.args(["--encoding=UTF8", "--locale=C", "--no-sync"]))?;

        let server = Server::start(&installation, directory.path(), address)?;
        let postgres = Self { server, installation, address, directory, ports };
        postgres.superuser_sql(&format!("CREATE ROLE farmer LOGIN PASSWORD '{}'", Self::PASSWORD))?;
        postgres.superuser_sql("CREATE DATABASE history OWNER farmer")?;
        Ok(postgres)
    }

    /// The URL of the database `history`, which starts empty and belongs to the ordinary role `farmer`. It has no parameters.
    pub fn url(&self) -> String {
        url_at(self.address)
    }

    /// The port of the server's TCP and Unix sockets.
    pub fn port(&self) -> u16 {
        self.address.port()
    }

    /// Has the Unix socket, and the server's files in `data`.
    pub fn directory(&self) -> &Path {
        self.directory.path()
    }

    /// Writes a file for the server in [`Self::directory`].
    pub fn write_file(&self, name: &str, contents: &str) -> Result<(), Error> {
        give_to_server(&self.directory.write(name, contents)?, 0o600)
    }

    /// Keeps the developer's `PG*` variables, which are meant for another server, from a program.
    pub fn hide_variables(command: &mut Command) {
        for (name, _) in env::vars_os().filter(|(name, _)| name.as_encoded_bytes().starts_with(b"PG")) {
            command.env_remove(name);
        }
    }

    /// Starts a pooler in [`Self::directory`], with these lines in the section `[pgbouncer]`.
    pub fn start_pooler(&self, settings: &str) -> Result<Pooler, Error> {
        let address = self.ports.spare()?;
        let file = format!(
            "[databases]\nhistory = host={host} port={server}\n[pgbouncer]\nlisten_addr = {host}\nlisten_port = {own}\n\
             unix_socket_dir =\nauth_type = scram-sha-256\nauth_file = users\n{settings}\n",
            host = address.ip(),
            server = self.port(),
            own = address.port(),
        );
        self.write_file("pooler.ini", &file)?;
        self.write_file("users", &format!("\"farmer\" \"{}\"\n", Self::PASSWORD))?;

        let mut command = self.installation.command("/usr/sbin/pgbouncer", self.directory());
        command.arg("pooler.ini");
        Ok(Pooler { _server: Server::spawn("pgbouncer", command, "process up")?, url: url_at(address) })
    }

    /// `psql` with an empty environment, not started yet.
    pub fn psql_command(&self, connection: &str, statements: &str) -> Command {
        let mut psql = Command::new(self.installation.programs.join("psql"));
        psql.env_clear().env("HOME", self.directory()).env("LD_LIBRARY_PATH", &self.installation.libraries);
        psql.args(["--no-psqlrc", "--quiet", "--no-align", "--tuples-only", "--no-password"]);
        psql.args(["--dbname", connection, "--command", statements]);
        psql
    }

    /// Runs statements at [`Self::url`]. Returns a line for each row, with `|` between the columns.
    pub fn sql(&self, statements: &str) -> Result<String, Error> {
        self.psql(&self.url(), statements)
    }

    /// Like [`Self::sql`], as the superuser in the database `postgres`.
    pub fn superuser_sql(&self, statements: &str) -> Result<String, Error> {
        let (socket, port) = (self.directory.path().display(), self.address.port());
        self.psql(&format!("host='{socket}' port={port} user=postgres"), statements)
    }

    /// The id of the postmaster, the parent of the server's other processes.
    pub fn pid(&self) -> u32 {
        self.server.process.pid()
    }

    /// The server's log since its last start.
    pub fn log(&self) -> String {
        self.server.process.stderr()
    }

    /// Sends the postmaster SIGKILL, and waits until its children have ended too.
    pub fn kill(&mut self) -> Result<(), Error> {
        self.server.stop(Signal::KILL)
    }

    /// Shuts the server down if it is running, and starts it on the same port.
    pub fn restart(&mut self) -> Result<(), Error> {
        self.server.stop(Signal::INT)?;
        self.server = Server::start(&self.installation, self.directory.path(), self.address)?;
        Ok(())
    }

    /// Restarts the server, and copies its files while it is down.
    pub fn save_copy(&mut self) -> Result<(), Error> {
        self.restart_after_copying("data", "copy")
    }

    /// Restarts the server with the files of the last [`Self::save_copy`].
    pub fn go_back(&mut self) -> Result<(), Error> {
        self.restart_after_copying("copy", "data")
    }

    /// Restarts the server with a certificate and its key, both in PEM.
    pub fn enable_tls(&mut self, certificate: &str, key: &str) -> Result<(), Error> {
        self.write_file("data/server.crt", certificate)?;
        self.write_file("data/server.key", key)?;

        self.superuser_sql("ALTER SYSTEM SET ssl = on")?;
        self.restart()
    }

    fn restart_after_copying(&mut self, from: &str, to: &str) -> Result<(), Error> {
        self.server.stop(Signal::INT)?;

        let (from, to) = (self.directory.path().join(from), self.directory.path().join(to));
        if to.exists() {
            fs::remove_dir_all(&to).map_err(Error::io(format!("remove {}", to.display())))?;
        }
        Process::run("cp", Command::new("cp").arg("--archive").args([from, to]))?;

        self.restart()
    }

    fn psql(&self, connection: &str, statements: &str) -> Result<String, Error> {
        Ok(Process::run("psql", &mut self.psql_command(connection, statements))?.trim().to_owned())
    }
}

/// `pgbouncer` in front of a [`Postgres`]. It stops when it is dropped.
#[derive(Debug)]
pub struct Pooler {
    _server: Server,
    url: String,
}

impl Pooler {
    /// Like [`Postgres::url`], through the pooler.
    pub fn url(&self) -> &str {
        &self.url
    }
}

fn url_at(address: SocketAddr) -> String {
    format!("postgres://farmer:{}@{address}/history", Postgres::PASSWORD)
}

/// One run of the postmaster, or of a pooler.
#[derive(Debug)]
struct Server {
    process: Process,
    /// Keeps the thread alive that spawned the process: the parent-death signal is sent when that thread ends.
    _parent: mpsc::SyncSender<()>,
}

impl Server {
    fn start(installation: &Installation, directory: &Path, address: SocketAddr) -> Result<Self, Error> {
        let mut command = installation.command("postgres", directory);
        command.args(["-D", "data", "-h", &address.ip().to_string(), "-p", &address.port().to_string()]);
        command.arg("-k").arg(directory);
        Self::spawn("postgres", command, "ready to accept connections")
    }

    /// Waits until the program has logged `ready`.
    fn spawn(name: &'static str, mut command: Command, ready: &str) -> Result<Self, Error> {
        let (spawned, process) = mpsc::sync_channel(1);
        let (parent, dropped) = mpsc::sync_channel(0);
        thread::spawn(move || {
            let _ = spawned.send(Process::spawn(name, &mut command));
            let _ = dropped.recv();
        });
        let mut process = process.recv().map_err(|_| Error::NotRunning(name.to_owned()))??;

        poll(&format!("{name} accepts connections"), TIMEOUT, || {
            let (running, log) = (process.check_running(), process.stderr());
            if running.is_err() || log.contains(ready) { Ok(running) } else { Err(log) }
        })??;
        Ok(Self { process, _parent: parent })
    }

    /// The children share the postmaster's stderr, so waiting for the end of its output waits for them too.
    fn stop(&mut self, with: Signal) -> Result<(), Error> {
        self.process.signal(with);
        self.process.signal(Signal::CONT);
        self.process.wait(TIMEOUT).map(drop)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // Unlike SIGKILL, this lets the server release its shared memory.
        let _ = self.stop(Signal::QUIT);
    }
}

/// Debian's packages: installed, or unpacked by `cargo xtask` in `target/postgresql`.
#[derive(Debug)]
struct Installation {
    programs: PathBuf,
    libraries: OsString,
}

impl Installation {
    fn find() -> Result<Self, Error> {
        let program = env::current_exe().map_err(Error::io("find this program".to_owned()))?;
        let unpacked = || program.ancestors().find_map(|folder| Self::under(&folder.join("postgresql")));

        Self::under(Path::new("/")).or_else(unpacked).ok_or_else(|| Error::Io {
            action: format!("find PostgreSQL {OLDEST_VERSION} or later, which `cargo xtask test setup` installs"),
            source: io::ErrorKind::NotFound.into(),
        })
    }

    /// The newest server in the file tree at `root`.
    fn under(root: &Path) -> Option<Self> {
        let versions = fs::read_dir(root.join("usr/lib/postgresql")).ok()?.flatten().filter_map(|entry| {
            let (version, programs) = (entry.file_name().to_str()?.parse::<u32>().ok()?, entry.path().join("bin"));
            (version >= OLDEST_VERSION && programs.join("postgres").exists()).then_some((version, programs))
        });

        let libraries = ["usr/lib", "lib"].map(|folder| root.join(format!("{folder}/{}-linux-gnu", env::consts::ARCH)));
        Some(Self { programs: versions.max()?.1, libraries: env::join_paths(libraries).ok()? })
    }

    /// A program that runs as the server's user, and gets SIGQUIT when the spawning thread ends.
    fn command(&self, program: &str, directory: &Path) -> Command {
        let mut command = Command::new("setpriv");
        command.args(["--pdeathsig", "QUIT"]).arg(self.programs.join(program)).current_dir(directory);

        // The developer's `PG*` variables are meant for another server.
        command.env_clear().env("PATH", "/usr/bin:/bin").env("HOME", directory).env("LD_LIBRARY_PATH", &self.libraries);
        if is_root() {
            command.uid(NOBODY).gid(NOBODY);
        }
        command
    }
}

fn give_to_server(path: &Path, mode: u32) -> Result<(), Error> {
    let owner = is_root().then_some(NOBODY);
    let given = fs::set_permissions(path, Permissions::from_mode(mode)).and_then(|()| chown(path, owner, owner));
    given.map_err(Error::io(format!("give {} to the server's user", path.display())))
}

fn is_root() -> bool {
    rustix::process::geteuid().is_root()
}
