//! The command of a rolling restart cannot hold the restart up: not by a prompt (horovod#916), and not after an interrupt.

use super::restarts::start;
use super::rolling::assert_left;
use cluster_tests::{LONG, Program, Signal, must, until};
use std::fs;
use std::process::Command;

/// Neither the shell nor its child ends at SIGTERM, and `timeout` takes the child to another process group.
const HANGS: &str = r#"trap '' TERM; timeout 120 sh -c 'trap "" TERM; echo "hangs as $$." >&2; exec sleep 120'; true"#;

#[test]
fn a_command_that_prompts_at_the_terminal_fails_the_restart() {
    let cluster = start("restart-prompt");
    let restart = cluster.cli().command();
    let line = format!("'{}' admin rolling-restart --run 'read answer < /dev/tty'", restart.get_program().display());

    // `script` provides the terminal.
    let mut script = Command::new("script");
    script.args(["--quiet", "--return", "--command", &line, "/dev/null"]);
    script.envs(restart.get_envs().filter_map(|(name, value)| Some((name, value?))));
    let mut terminal = Program::start("script", &mut script);

    assert_eq!(terminal.wait_ended(LONG).code(), Some(3), "{}", terminal.stdout());
    let said = terminal.stdout();
    assert!(said.contains("cannot open /dev/tty") || said.contains("/dev/tty: No such device"), "{said}");
    assert_left(&cluster, &[]);
}

#[test]
fn an_interrupt_ends_a_hung_command_with_its_children_and_leaves_no_drain() {
    let cluster = start("restart-hung");
    // A hangup alone would leave the command minutes.
    for signals in [&[Signal::TERM][..], &[Signal::HUP, Signal::INT, Signal::TERM]] {
        let mut command = cluster.cli().command();
        let mut restart = Program::start("rolling-restart", command.args(["admin", "rolling-restart", "--run", HANGS]));
        let child: u32 = until("the command hangs", LONG, || {
            let said = restart.stderr();
            said.split_once("hangs as ").and_then(|(_, rest)| rest.split_once('.')?.0.parse().ok()).ok_or(said)
        });

        for signal in signals {
            restart.signal(*signal);
        }
        assert_eq!(restart.wait_ended(LONG).code(), Some(3), "{}", restart.stderr());
        assert!(restart.stderr().contains("the command for n1 was interrupted"), "{}", restart.stderr());
        // A process that has ended has no arguments, even before it is reaped.
        let arguments = fs::read(format!("/proc/{child}/cmdline")).unwrap_or_default();
        assert_eq!(must(String::from_utf8(arguments)), "");
        assert_left(&cluster, &[]);
    }
}
