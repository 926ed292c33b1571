//! A dashboard of the run that is redrawn every second: throughput and latency over time, errors, how stale reads are, the nodes, and what
//! the players do.

use super::Snapshot;
use crate::Failure;
use crate::common::grouped;
use crate::profile::ActionKind;
use crate::run::results::Second;
use crate::run::servers::Metrics;
use ratatui::Terminal;
use ratatui::backend::CrosstermBackend;
use ratatui::crossterm::{cursor, execute, terminal};
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::{Color, Style, Stylize};
use ratatui::symbols::Marker;
use ratatui::text::Line;
use ratatui::widgets::{Axis, Block, Chart, Dataset, Gauge, GraphType, List, Paragraph, Row, Sparkline, Table};
use std::io::{self, Stderr};

/// The number of seconds that fit the plots.
const HISTORY: u32 = 120;
/// The number of events that fit their box.
const EVENTS: usize = 4;

/// The dashboard.
#[derive(Debug)]
pub struct Dashboard {
    terminal: Terminal<CrosstermBackend<Stderr>>,
    title: String,
    seconds: u32,
    /// What each node reported last, and how busy it was then.
    last: Vec<(Option<Metrics>, f64)>,
    /// All events, to be printed again when the dashboard has closed.
    events: Vec<String>,
}

impl Dashboard {
    /// Takes over the terminal. (Ctrl-C still works: it ends the run, which then writes its report.)
    pub fn new(title: &str, seconds: u32) -> Result<Self, Failure> {
        execute!(io::stderr(), terminal::EnterAlternateScreen, cursor::Hide)?;
        let terminal = Terminal::new(CrosstermBackend::new(io::stderr()))?;
        Ok(Self { terminal, title: title.to_owned(), seconds, last: Vec::new(), events: Vec::new() })
    }

    /// Adds an event.
    pub fn event(&mut self, what: &str) {
        self.events.push(what.to_owned());
    }

    /// Adds a second, and redraws the dashboard.
    pub fn second(&mut self, snapshot: &Snapshot<'_>) {
        self.last.resize(snapshot.metrics.len(), (None, 0.0));
        for ((last, busy), metrics) in self.last.iter_mut().zip(snapshot.metrics) {
            match (&last, metrics) {
                (Some(last), Some(metrics)) if last.at < metrics.at => {
                    *busy = (metrics.cpu_s - last.cpu_s).max(0.0) / (metrics.at - last.at).as_secs_f64();
                }
                (Some(_), Some(_)) => {}
                _ => *busy = 0.0,
            }
            *last = *metrics;
        }
        let used: Vec<f64> = self.last.iter().map(|(_, busy)| *busy).collect();
        let recent = last(&snapshot.results.seconds, HISTORY as usize);
        let events = last(&self.events, EVENTS);
        let screen = Screen { snapshot, title: &self.title, seconds: self.seconds, recent, events, used: &used };
        // The run continues even if the terminal has gone away.
        let _ = self.terminal.draw(|frame| screen.draw(frame));
    }
}

impl Drop for Dashboard {
    fn drop(&mut self) {
        let _ = execute!(io::stderr(), terminal::LeaveAlternateScreen, cursor::Show);
        for event in &self.events {
            eprintln!("     {event}");
        }
    }
}

fn last<T>(all: &[T], count: usize) -> &[T] {
    &all[all.len().saturating_sub(count)..]
}

struct Screen<'a> {
    snapshot: &'a Snapshot<'a>,
    title: &'a str,
    seconds: u32,
    recent: &'a [Second],
    events: &'a [String],
    used: &'a [f64],
}

impl Screen<'_> {
    fn draw(&self, frame: &mut ratatui::Frame<'_>) {
        let groups = u16::try_from(self.snapshot.results.groups.len()).unwrap_or(u16::MAX);
        let rows = Layout::vertical([
            Constraint::Length(3),
            Constraint::Length(7),
            Constraint::Min(8),
            Constraint::Length(if groups > 0 { groups.saturating_add(3) } else { 0 }),
            Constraint::Length(9),
            Constraint::Length(6),
        ]);
        let [head, rate, latency, by_group, middle, events] = rows.areas(frame.area());
        self.progress(frame, head);
        let second = self.snapshot.second;
        let words = format!(" {} actions/s · {} in flight ", grouped(second.done), grouped(second.in_flight as u64));
        let rates: Vec<u64> = self.recent.iter().map(|second| second.done).collect();
        let spark = Sparkline::default().data(&rates).style(Style::new().fg(Color::Cyan));
        frame.render_widget(spark.block(Block::bordered().title(words)), rate);
        self.latency(frame, latency);
        if groups > 0 {
            self.groups(frame, by_group);
        }
        let [nodes, by_kind, errors] =
            Layout::horizontal([Constraint::Fill(3), Constraint::Fill(2), Constraint::Fill(2)]).areas(middle);
        self.nodes(frame, nodes);
        self.by_kind(frame, by_kind);
        self.errors(frame, errors);
        let lines: Vec<Line<'_>> = self.events.iter().map(|event| Line::from(event.as_str())).collect();
        frame.render_widget(List::new(lines).block(Block::bordered().title(" what happened ")), events);
    }

    fn progress(&self, frame: &mut ratatui::Frame<'_>, area: Rect) {
        let done = f64::from(self.snapshot.second.nth + 1) / f64::from(self.seconds.max(1));
        let phase = if self.snapshot.warm { "" } else { " (warm-up)" };
        let gauge = Gauge::default().ratio(done.clamp(0.0, 1.0)).gauge_style(Style::new().fg(Color::Blue));
        let label = format!("{} of {} s{phase}", self.snapshot.second.nth + 1, self.seconds);
        let title = format!(" {} · Ctrl-C ends it, with a report ", self.title);
        frame.render_widget(gauge.label(label).block(Block::bordered().title(title)), area);
    }

    fn latency(&self, frame: &mut ratatui::Frame<'_>, area: Rect) {
        let second = self.snapshot.second;
        let words =
            format!(" latency: p50 {:.2} · p99 {:.2} · p99.9 {:.2} ms ", second.p50_ms, second.p99_ms, second.p999_ms);
        let answered = || self.recent.iter().filter(|second| second.done > 0);
        let point = |second: &Second, ms: f64| (f64::from(second.nth), ms.max(0.001).log10());
        let p50: Vec<_> = answered().map(|second| point(second, second.p50_ms)).collect();
        let p99: Vec<_> = answered().map(|second| point(second, second.p99_ms)).collect();

        let line = |data, color, name| {
            Dataset::default().data(data).marker(Marker::Braille).graph_type(GraphType::Line).style(color).name(name)
        };
        let all = || p50.iter().chain(&p99).map(|(_, y)| *y);
        let (low, high) = (all().fold(0.0, f64::min).floor(), all().fold(1.0, f64::max).ceil());
        let now = f64::from(second.nth);
        #[allow(clippy::cast_possible_truncation, reason = "a small power of ten")]
        let labels = ((low as i32)..=(high as i32)).map(|power| Line::from(format!("{} ms", 10_f64.powi(power))));
        let chart = Chart::new(vec![line(&p99, Color::Yellow, "p99"), line(&p50, Color::Green, "p50")])
            .x_axis(Axis::default().bounds([(now - f64::from(HISTORY)).max(0.0), now.max(1.0)]))
            .y_axis(Axis::default().bounds([low, high]).labels(labels));
        frame.render_widget(chart.block(Block::bordered().title(words)), area);
    }

    fn groups(&self, frame: &mut ratatui::Frame<'_>, area: Rect) {
        let rows = self.snapshot.results.groups.iter().zip(&self.snapshot.second.groups).map(|(group, done)| {
            Row::new([
                group.name.clone(),
                grouped(group.players.into()),
                grouped(*done),
                format!("{:.2}", group.latency.ms(0.5)),
                format!("{:.2}", group.latency.ms(0.99)),
                grouped(group.errors),
            ])
        });
        let widths = [16, 11, 11, 9, 9, 11].map(Constraint::Length);
        let header = Row::new(["group", "players", "actions/s", "p50 ms", "p99 ms", "unanswered"]).dim();
        frame.render_widget(Table::new(rows, widths).header(header).block(Block::bordered().title(" groups ")), area);
    }

    fn nodes(&self, frame: &mut ratatui::Frame<'_>, area: Rect) {
        let rows =
            self.snapshot.servers.iter().zip(self.snapshot.metrics).zip(self.used).map(|((server, metrics), used)| {
                let node = server.node.to_string();
                match metrics {
                    Some(metrics) => Row::new([
                        node,
                        "up".to_owned(),
                        format!("{:.0}", metrics.leads),
                        format!("{:.0} %", used * 1e2),
                        format!("{:.0} MB", metrics.memory / 1e6),
                    ]),
                    None => Row::new([node, "silent".to_owned()]).red(),
                }
            });
        let widths = [5, 7, 7, 7, 9].map(Constraint::Length);
        let header = Row::new(["node", "", "leads", "CPU", "memory"]).dim();
        frame.render_widget(Table::new(rows, widths).header(header).block(Block::bordered().title(" nodes ")), area);
    }

    fn by_kind(&self, frame: &mut ratatui::Frame<'_>, area: Rect) {
        let mut lines: Vec<Line<'_>> = (ActionKind::ALL.iter().zip(self.snapshot.by_kind))
            .filter(|(_, count)| *count > 0)
            .map(|(kind, count)| Line::from(format!("{:<8} {:>9}", kind.word(), grouped(count as u64))))
            .collect();
        let busy: usize = self.snapshot.by_kind.iter().sum();
        let idle = u64::from(self.snapshot.players).saturating_sub(busy as u64);
        lines.push(Line::from(format!("{:<8} {:>9}", "thinking", grouped(idle))).dim());
        frame.render_widget(Paragraph::new(lines).block(Block::bordered().title(" players ")), area);
    }

    fn errors(&self, frame: &mut ratatui::Frame<'_>, area: Rect) {
        let second = self.snapshot.second;
        let results = self.snapshot.results;
        let mut lines = vec![if results.wrong == 0 {
            Line::from("no wrong answer").green()
        } else {
            Line::from(format!("{} WRONG ANSWERS", results.wrong)).red().bold()
        }];
        if second.weak_reads > 0 {
            let stale = second.stale_share * 1e2;
            lines.push(Line::from(format!("stale reads {stale:.2} %, p99 {:.1} ms", second.staleness_p99_ms)));
        }
        if results.errors.is_empty() {
            lines.push(Line::from("everything answered").green());
        }
        for (reason, count) in &results.errors {
            lines.push(Line::from(format!("{reason}: {}", grouped(*count))).yellow());
        }
        frame.render_widget(Paragraph::new(lines).block(Block::bordered().title(" answers ")), area);
    }
}
