//! The smoke test of `dist --try`: follows the Containerfile in a bare Debian, without a container engine, then claims land, fetches the
//! page and restarts the cluster.

use crate::{
    Failure,
    workspace::{capture, read, succeed},
};
use std::{
    fs,
    io::{BufRead, BufReader},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

/// The land that the trial claims.
const FIELD: &str = "30960,8180";

/// Makes the image in `root` from the unpacked archive, and plays in it. Needs root, like the tools that it calls.
pub fn run(archive: &Path, root: &Path) -> Result<(), Failure> {
    let image = Image::build(archive, root)?;
    let network = Network::make()?;

    let mut server = image.start(&network)?;
    let claimed = image.play(&network, &["claim", FIELD, "--as", "Manny"])?;
    println!("{}", claimed.trim());
    let page = image.page(&network)?;
    if !page.starts_with("HTTP/1.1 200") || !page.contains("<title>") {
        return Err(unexpected("the page", &page));
    }
    println!("the page is there");
    stop(&mut server)?;

    let mut server = image.start(&network)?;
    let field = image.play(&network, &["field", FIELD])?;
    if !field.contains("Manny") {
        return Err(unexpected("the field after a restart", &field));
    }
    println!("after a restart: {}", field.trim());
    stop(&mut server)
}

/// The image that a Containerfile describes.
struct Image {
    root: PathBuf,
    user: String,
    folder: String,
    /// `ENTRYPOINT`, then `CMD`.
    program: Vec<String>,
    arguments: Vec<String>,
}

impl Image {
    fn build(archive: &Path, root: &Path) -> Result<Self, Failure> {
        let path = archive.join("Containerfile");
        let text = read(&path)?;
        let malformed = |problem: String| Failure::Malformed { path: path.display().to_string(), problem };
        let words = |list: &str| -> Result<Vec<String>, Failure> {
            serde_json::from_str(list).map_err(|error| malformed(format!("{list}: {error}")))
        };
        let mut image = Self {
            root: root.to_owned(),
            user: "root".to_owned(),
            folder: "/".to_owned(),
            program: Vec::new(),
            arguments: Vec::new(),
        };
        for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
            let (instruction, rest) = line.split_once(' ').unwrap_or((line, ""));
            match instruction {
                "FROM" => image.debian(rest)?,
                "RUN" => succeed(Command::new("chroot").arg(root).args(["/bin/sh", "-c", rest]))?,
                "COPY" => {
                    let (from, to) = rest.split_once(' ').ok_or_else(|| malformed(format!("COPY {rest}")))?;
                    succeed(Command::new("cp").arg("-r").arg(archive.join(from)).arg(image.inside(to)))?;
                }
                "USER" => rest.clone_into(&mut image.user),
                "WORKDIR" => rest.clone_into(&mut image.folder),
                "ENTRYPOINT" => image.program = words(rest)?,
                "CMD" => image.arguments = words(rest)?,
                // These matter only to a container engine.
                "VOLUME" | "EXPOSE" | "STOPSIGNAL" => {}
                _ => return Err(malformed(format!("this tool does not know the instruction '{instruction}'"))),
            }
        }
        Ok(image)
    }

    /// Installs `debian:SUITE-slim`: only the packages that every Debian has.
    fn debian(&self, image: &str) -> Result<(), Failure> {
        let suite = image.trim_start_matches("debian:").trim_end_matches("-slim");
        if self.root.exists() {
            fs::remove_dir_all(&self.root).map_err(|source| Failure::Write { path: self.root.clone(), source })?;
        }
        succeed(Command::new("debootstrap").args(["--variant=minbase", suite]).arg(&self.root).stdout(Stdio::null()))
    }

    /// The path outside the image of a path inside it.
    fn inside(&self, path: &str) -> PathBuf {
        self.root.join(path.trim_start_matches('/'))
    }

    /// A command that runs `words` as the image's user, in the image's folder.
    fn command(&self, network: &Network, words: &[&str]) -> Command {
        // `ip netns exec` has its own mounts, which disappear when the program ends.
        let enter = r#"mount -t proc proc "$1/proc" && exec chroot --userspec="$2" "$1" /usr/bin/env -i -C "$3" HOME="$3" \
            PATH=/usr/local/bin:/usr/bin:/bin "${@:4}""#;
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &network.0, "bash", "-c", enter, "bash"]).arg(&self.root);
        command.args([&self.user, &self.folder]).args(words);
        command
    }

    /// Starts the image's program, and waits until it is ready.
    fn start(&self, network: &Network) -> Result<Child, Failure> {
        let words: Vec<_> = self.program.iter().chain(&self.arguments).map(String::as_str).collect();
        let mut command = self.command(network, &words);
        let mut child = command
            .stdout(Stdio::piped())
            .spawn()
            .map_err(|source| Failure::Start { program: words.join(" "), source })?;
        let stdout = child.stdout.take().map(BufReader::new);
        let ready = stdout.is_some_and(|stdout| stdout.lines().map_while(Result::ok).any(|line| line == "ready"));
        if ready {
            Ok(child)
        } else {
            Err(Failure::Missing(format!("`{}` ended before it was ready", words.join(" "))))
        }
    }

    /// The output that a player sees after typing these words in the image.
    fn play(&self, network: &Network, words: &[&str]) -> Result<String, Failure> {
        let program = self.program.iter().map(String::as_str);
        let cluster = ["--cluster", "world/client.toml"];
        capture(&mut self.command(network, &program.chain(words.iter().copied()).chain(cluster).collect::<Vec<_>>()))
    }

    /// The page that a browser gets. (In a bare Debian nothing speaks HTTP except the shell.)
    fn page(&self, network: &Network) -> Result<String, Failure> {
        let ask = r"exec 3<>/dev/tcp/127.0.0.1/8080; printf 'GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n' >&3; cat <&3";
        capture(&mut self.command(network, &["bash", "-c", ask]))
    }
}

/// A network namespace with nothing in it but loopback.
struct Network(String);

impl Network {
    fn make() -> Result<Self, Failure> {
        let network = Self(format!("icefarm-bare-{}", std::process::id()));
        succeed(Command::new("ip").args(["netns", "add", &network.0]))?;
        succeed(Command::new("ip").args(["-n", &network.0, "link", "set", "lo", "up"]))?;
        Ok(network)
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        // After a failure programs may still run in the namespace; end them first.
        let end = r#"ip netns pids "$0" | xargs -r kill -9; ip netns del "$0""#;
        let _ = Command::new("sh").args(["-c", end, &self.0]).status();
    }
}

/// Ends a server as a container engine would.
fn stop(server: &mut Child) -> Result<(), Failure> {
    succeed(Command::new("kill").args(["-TERM", &server.id().to_string()]))?;
    let status = server.wait().map_err(|source| Failure::Start { program: "wait".to_owned(), source })?;
    if status.success() { Ok(()) } else { Err(Failure::Ended { command: "icefarm up".to_owned(), status }) }
}

fn unexpected(what: &str, found: &str) -> Failure {
    Failure::Missing(format!("{what} is not what it should be: {found}"))
}
