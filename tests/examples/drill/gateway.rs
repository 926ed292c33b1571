//! A region's standalone gateway, which keeps its address through restarts and new folders.

use crate::topology::Region;
use cluster_tests::{Cli, Program, Signal, must};
use std::fs;
use std::io::Write;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

pub struct Gateway {
    cli: Cli,
    region: Region,
    address: SocketAddr,
    /// The cluster's folder.
    data: PathBuf,
    /// Its own folder, from the first start.
    home: Option<PathBuf>,
    process: Option<Program>,
}

impl Gateway {
    pub fn new(cli: Cli, data: &Path, region: Region, address: SocketAddr) -> Self {
        Self { cli, region, address, data: data.to_owned(), home: None, process: None }
    }

    /// The program of the next start.
    pub fn set_program(&mut self, program: &Path) {
        self.cli = self.cli.clone().with(program);
    }

    pub fn address(&self) -> String {
        self.address.to_string()
    }

    pub fn is_running(&self) -> bool {
        self.process.is_some()
    }

    /// Whether its `gateway.toml` lists this address of a node.
    pub fn has_seed(&self, address: SocketAddr) -> bool {
        let config = self.home.as_ref().map(|home| must(fs::read_to_string(home.join("gateway.toml"))));
        config.is_some_and(|config| config.contains(&address.to_string()))
    }

    /// Starts the process, from a new folder if it has none.
    pub fn start(&mut self) {
        let home = self.home.get_or_insert_with(|| {
            let data = self.data.display();
            let words = format!("cluster add-gateway {data} --http {} --region {}", self.address, self.region);
            self.cli.json(&words, 0)["dir"].as_str().expect("a folder").into()
        });
        self.process = Some(self.cli.spawn(&format!("gateway --config {}/gateway.toml", home.display())));
    }

    /// Has the process read its `live.toml` again.
    pub fn reload(&mut self) {
        if let Some(process) = &mut self.process {
            process.signal(Signal::HUP);
        }
    }

    /// Kills the process, and keeps its output.
    pub fn kill(&mut self) {
        let Some(process) = self.process.take() else { return };
        let path = self.data.with_file_name(format!("gateway-{}.log", self.region));
        let log = fs::File::options().create(true).append(true).open(path);
        let _ = log.and_then(|mut log| log.write_all(process.stderr().as_bytes()));
    }

    /// Kills the process, and deletes its folder.
    pub fn lose(&mut self) {
        self.kill();
        if let Some(home) = self.home.take() {
            must(fs::remove_dir_all(home));
        }
    }

    pub fn check_running(&mut self) {
        if let Some(process) = &mut self.process {
            must(process.check_running());
        }
    }
}

impl Drop for Gateway {
    fn drop(&mut self) {
        self.kill();
    }
}
