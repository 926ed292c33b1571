//! Threads, caches and sockets follow the limits of the container's control group, unless they are configured.

use super::pods::Pods;
use super::*;

/// Starts a pod in a group without limits, below one with 1.5 cores and 512 MiB. Returns what it logs of its sizes.
fn sizes(pods: &mut Pods, name: &str, more: &str) -> String {
    let system = pods.engine().folder().join("system");
    for (path, content) in [
        ("proc/self/cgroup", "0::/pod/own"),
        ("proc/self/mountinfo", "30 24 0:26 / /sys/fs/cgroup ro - cgroup2 cgroup2 rw"),
        ("sys/fs/cgroup/cgroup.controllers", "cpu memory"),
        ("sys/fs/cgroup/pod/cpu.max", "150000 100000"),
        ("sys/fs/cgroup/pod/memory.max", "536870912"),
        ("sys/fs/cgroup/pod/own/cgroup.controllers", "cpu memory"),
        ("sys/fs/cgroup/pod/own/cpu.max", "max 100000"),
        ("sys/fs/cgroup/pod/own/memory.max", "max"),
    ] {
        let path = system.join(path);
        must(fs::create_dir_all(path.with_file_name("")).and_then(|()| fs::write(&path, format!("{content}\n"))));
    }

    let mut container = pods.container(name);
    container.mount(&system.join("proc"), "/proc", Access::ReadOnly);
    container.mount(&system.join("sys"), "/sys", Access::ReadOnly);
    pods.start_in(name, container, more);
    let log = until_contains("started", || pods.log(name));
    log.lines().find_map(|line| line.split_once("sized memory_limit_mib=512 ")).expect(&log).1.to_owned()
}

#[test]
#[ignore = "needs root"]
fn processes_size_themselves_from_their_containers_limits_unless_they_are_configured() {
    let mut pods = Pods::prepare("limits", 1);
    assert_eq!(sizes(&mut pods, "n1", ""), "memory_mib=128 sockets=4096 workers=1 gateway_threads=1");
    assert_eq!(sizes(&mut pods, "gateway", ""), "sockets=4096 gateway_threads=1");
    pods.found(&["n1"]);
    pods.await_ready(&["n1"]);
    assert_eq!(sizes(&mut pods, "history", ""), "memory_mib=128 threads=1");

    pods.kill(&["n1", "gateway", "history"]);
    let file = pods.engine().folder().join("farm/n1/node.toml");
    must(fs::write(&file, must(fs::read_to_string(&file)).replace("[storage]", "[storage]\nmemory_mib = 300")));
    pods.set_live("[http]\nsockets = 20000");
    assert_eq!(sizes(&mut pods, "n1", "--workers=3"), "memory_mib=300 sockets=20000 workers=3 gateway_threads=1");
}

#[test]
#[ignore = "needs root"]
fn a_process_warns_when_the_group_above_it_is_full_of_sockets_and_tmpfs() {
    let mut pods = Pods::prepare("charged", 1);
    sizes(&mut pods, "n1", "");

    let stat = format!("anon {}\nfile {}\nshmem {1}\nsock {}\n", 100 << 20, 150 << 20, 200 << 20);
    must(fs::write(pods.engine().folder().join("system/sys/fs/cgroup/pod/memory.stat"), stat));
    until_contains("memory is short pressure=Full used_mib=450 limit_mib=512", || pods.log("n1"));
}

#[test]
#[ignore = "needs root"]
fn raising_the_limit_of_a_running_node_ends_its_memory_pressure() {
    let mut pods = Pods::prepare("resized", 1);
    sizes(&mut pods, "n1", "");
    let system = pods.engine().folder().join("system");

    // The process has 450 MiB resident, in pages of 4 KiB.
    must(fs::write(system.join("proc/self/statm"), "0 115200 0 "));
    until_contains("memory is short pressure=Full", || pods.log("n1"));
    must(fs::write(system.join("sys/fs/cgroup/pod/memory.max"), (16_u64 << 30).to_string()));
    until_contains("memory has been freed pressure=Normal", || pods.log("n1"));
}
