//! `icefarm lab`: plays a story through several protocols, or searches small instances for faults.
//!
//! | module | job |
//! |---|---|
//! | [`print`](mod@print) | tables and diagrams for the terminal |
//! | [`serve`] | the lab's web page and its API |

mod print;
mod serve;

use crate::args::parse_listen;
use crate::cluster::wan;
use crate::output::{Exit, Failure, stdout, text};
use clap::Args;
use lab::{Check, Experiment, Finding, Latencies, Protocol, Report, Run, Story, StoryError, Trace, diagram};
use serde::Serialize;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

/// A story is a page of text. The limit also stops a device that never ends.
const MAX_STORY_BYTES: u64 = 64 * 1024;

/// The arguments of `icefarm lab`.
#[derive(Clone, Debug, Args)]
#[command(after_help = "\
Examples:
  icefarm lab                           # two players want one field, in every protocol
  icefarm lab 2pc paxos-commit --story coordinator-dies
  icefarm lab --story sid-and-scrat     # a textbook run of Paxos, message by message
  icefarm lab --search 3pc-partition    # the shortest run that breaks three-phase commit
  icefarm lab --list
  icefarm lab --serve 8000              # step through runs in a browser")]
pub struct LabArgs {
    /// Protocols to compare, each with a message diagram [default: those that the story names]
    #[arg(value_name = "PROTOCOL")]
    names: Vec<String>,
    /// A story of --list, or the path of a story file
    #[arg(long, value_name = "NAME", default_value = "two-players")]
    story: String,
    /// Determines losses, jitter and random back-off
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// Use this region file's latencies, and show the time to a decision
    #[arg(long, value_name = "FILE")]
    regions: Option<PathBuf>,
    /// If the story tries a fault after each action: show the run with this many actions [default: the worst run]
    #[arg(long, value_name = "N")]
    after: Option<usize>,
    /// Write the message diagrams to this file
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,
    /// Exit with status 3 if an outcome is not the expected one
    #[arg(long)]
    check: bool,
    /// Instead of playing a story, try every schedule of a small instance; takes protocols and the mistakes of --list
    #[arg(long, conflicts_with_all = ["story", "seed", "regions", "after"])]
    search: bool,
    /// List the stories, protocols and famous mistakes
    #[arg(long, conflicts_with_all = ["names", "search", "svg", "check", "serve"])]
    list: bool,
    /// Serve a page that steps through runs, on HOST:PORT or PORT
    #[arg(long, value_name = "ADDRESS", value_parser = parse_listen)]
    #[arg(conflicts_with_all = ["names", "search", "svg", "check", "after"])]
    serve: Option<SocketAddr>,
}

/// A story's table, as `--json` and the page get it.
#[derive(Serialize)]
struct Table<'a> {
    story: &'a str,
    seed: u64,
    results: Vec<&'a Report>,
}

impl<'a> Table<'a> {
    fn new(experiment: &Experiment<'a>, runs: &'a [Run]) -> Self {
        let results = runs.iter().map(|run| &run.report).collect();
        Self { story: &experiment.story.name, seed: experiment.seed, results }
    }
}

/// Runs `icefarm lab`.
pub fn run(args: &LabArgs, json: bool) -> Result<(), Failure> {
    if args.search {
        return search(args, json);
    }
    let story = load_story(&args.story)?;
    if args.list {
        let stories = with_builtins(story);
        return if json { stdout::json(&catalogue(&stories)) } else { stdout::text(&print::catalogue(&stories)) };
    }
    let regions = args.regions.as_deref().map(wan::read_regions).transpose()?;
    let latencies = regions.map(|file| Latencies::new(&file.regions));
    if let Some(address) = args.serve {
        let start = story.name.clone();
        return serve::run(address, serve::Lab { stories: with_builtins(story), start, seed: args.seed, latencies });
    }
    let experiment =
        Experiment { seed: args.seed, latencies: latencies.as_ref(), after: args.after, ..Experiment::new(&story) };
    play(args, &experiment, json)
}

fn play(args: &LabArgs, experiment: &Experiment<'_>, json: bool) -> Result<(), Failure> {
    let story = experiment.story;
    if args.after.is_some() && story.swept_node().is_none() {
        return Err(usage(format!("--after needs a fault with after = \"each\", and {} has none", story.name)));
    }
    let named = args.names.iter().map(|name| Protocol::find(name).map_err(usage));
    let protocols = if args.names.is_empty() { story.protocols() } else { named.collect::<Result<_, _>>()? };
    let runs = play_all(experiment, protocols).map_err(usage)?;
    // A protocol with fewer actions than the others plays without the fault, which its row says.
    if let Some((after, node)) = args.after.zip(story.swept_node())
        && runs.iter().all(|run| run.report.after.is_none())
    {
        return Err(usage(format!("{node} has fewer than {after} actions here, so the fault would never start")));
    }
    write_svg(args, runs.iter().map(|run| (print::caption(story, &run.report), &run.trace)))?;
    if json {
        stdout::json(&Table::new(experiment, &runs))?;
    } else {
        stdout::text(&print::story(experiment, &runs, story.textbook || !args.names.is_empty()))?;
    }
    check(args, runs.iter().filter(|run| run.report.is_surprising()).map(|run| run.report.protocol))
}

fn play_all(experiment: &Experiment<'_>, protocols: Vec<&'static Protocol>) -> Result<Vec<Run>, StoryError> {
    protocols.into_iter().map(|protocol| experiment.play(protocol)).collect()
}

fn search(args: &LabArgs, json: bool) -> Result<(), Failure> {
    let is_named = |check: &Check, name: &str| check.name.eq_ignore_ascii_case(name);
    if let Some(name) = args.names.iter().find(|name| !Check::all().iter().any(|check| is_named(check, name))) {
        let mut known: Vec<&str> = Check::all().iter().map(|check| check.name).collect();
        known.dedup();
        return Err(usage(format!("there is no search called '{}'", name.escape_debug()))
            .hint(format!("the searches are {}", text::list(known))));
    }
    let wanted = |check: &&Check| args.names.is_empty() || args.names.iter().any(|name| is_named(check, name));
    let mut findings: Vec<Finding> = Vec::new();
    for check in Check::all().iter().filter(wanted) {
        let finding = check.run();
        // Together the searches take a while, so each is reported when it ends.
        if !json && !stdout::try_text(&print::finding(check, &finding, !args.names.is_empty()))? {
            return Ok(());
        }
        findings.push(finding);
    }
    write_svg(args, findings.iter().filter_map(|it| Some((print::finding_caption(it), it.trace.as_ref()?))))?;
    if json {
        stdout::json(&serde_json::json!({ "searches": findings }))?;
    }
    check(args, findings.iter().filter(|finding| finding.fault != finding.expected).map(|finding| finding.name))
}

fn check<'a>(args: &LabArgs, surprising: impl Iterator<Item = &'a str>) -> Result<(), Failure> {
    match text::list(surprising) {
        names if names.is_empty() || !args.check => Ok(()),
        names => {
            Err(Failure::new(Exit::Rejected, format!("the outcome is not the expected one for {names}")).json_printed())
        }
    }
}

fn write_svg<'a>(args: &LabArgs, panels: impl Iterator<Item = (String, &'a Trace)>) -> Result<(), Failure> {
    let Some(path) = &args.svg else { return Ok(()) };
    let panels: Vec<_> = panels.collect();
    if panels.is_empty() {
        stdout::note(format!("no fault was found, so {} is not written", path.display()));
        return Ok(());
    }
    std::fs::write(path, diagram::svg(&panels)).map_err(|error| Failure::io("write", path, &error))
}

fn usage(message: impl std::fmt::Display) -> Failure {
    Failure::new(Exit::Usage, message.to_string())
}

/// A built-in story, or else the file at this path.
fn load_story(name: &str) -> Result<Story, Failure> {
    use std::io::Read;
    if let Some(story) = Story::builtin(name) {
        return Ok(story);
    }
    let mut bytes = Vec::new();
    let read = std::fs::File::open(name).and_then(|file| file.take(MAX_STORY_BYTES + 1).read_to_end(&mut bytes));
    let length = read.map_err(|error| {
        usage(format!("'{}' is neither a built-in story nor a readable file: {error}", name.escape_debug()))
            .hint(format!("the built-in stories are {}", text::list(Story::builtins().map(|story| story.name))))
    })?;
    if length as u64 > MAX_STORY_BYTES {
        return Err(usage(format!("{name}: a story file has at most {} KiB", MAX_STORY_BYTES / 1024)));
    }
    let text = world::text::decode(bytes).map_err(|error| usage(format!("{name}: {error}")))?;
    let stem = Path::new(name).file_stem().unwrap_or_default().to_string_lossy();
    Story::parse(&stem, name, &text).map_err(usage)
}

/// The built-in stories and `story`, which replaces a built-in one of the same name.
fn with_builtins(story: Story) -> Vec<Story> {
    let mut stories: Vec<Story> = Story::builtins().collect();
    match stories.iter_mut().find(|known| known.name == story.name) {
        Some(known) => *known = story,
        None => stories.push(story),
    }
    stories
}

/// The famous mistakes, each with its lesson.
fn mistakes() -> impl Iterator<Item = (&'static Check, &'static str)> {
    Check::all().iter().filter_map(|check| Some((check, check.mistake?.1)))
}

/// What `--list --json` prints, and the page's menus show.
fn catalogue(stories: &[Story]) -> serde_json::Value {
    use serde_json::json;
    let story = |story: &Story| {
        let protocols: Vec<&str> = story.protocols().iter().map(|protocol| protocol.name).collect();
        let Story { name, title, about, textbook, .. } = story;
        json!({ "name": name, "title": title, "about": about, "textbook": textbook, "protocols": protocols })
    };
    let mistakes = mistakes().map(|(check, lesson)| json!({ "name": check.name, "lesson": lesson }));
    json!({
        "stories": stories.iter().map(story).collect::<Vec<_>>(),
        "protocols": Protocol::all(),
        "mistakes": mistakes.collect::<Vec<_>>(),
    })
}
