//! A diagram as SVG. An arrow runs from the step that sends its message to the step in which the message arrives.
//!
//! The image has only presentation attributes, so a page with a strict content security policy can embed it. The
//! attributes `data-step`, `data-sent` and `data-ends` let the page fade what lies after the current step.

use crate::{
    model::index,
    trace::{Condition, Envelope, Fate, Kind, Step, Trace},
};
use paxos::NodeId;
use std::fmt::{self, Write};

const LEFT: usize = 64;
const LANE: usize = 84;
const ROW: usize = 24;
/// The space above a panel's first row, for its caption and the nodes' names.
const HEADER: usize = 58;
/// A generous average for the 13-pixel font, since the viewer chooses the font.
const CHARACTER: usize = 8;

const INK: &str = "#1f2933";
const MUTED: &str = "#5f6b78";
const RED: &str = "#c0262d";
const GREEN: &str = "#17753c";
const GOLD: &str = "#8a5a00";
/// One colour for each kind of message, in the order of first use.
const PALETTE: [&str; 7] = ["#1d63b8", "#7a3db8", "#0b7a75", "#a8480a", "#a3216e", "#4b5a68", "#5c6b00"];

/// Draws each trace under its caption, one below the other.
pub fn svg(panels: &[(String, &Trace)]) -> String {
    let (mut body, mut width, mut height) = (String::new(), 0, 0);
    for (caption, trace) in panels {
        let mut panel = Panel { out: &mut body, trace, top: height, kinds: Vec::new(), width: 0 };
        panel.draw(caption).expect("writing to a string cannot fail");
        width = width.max(panel.width);
        height = panel.y(trace.steps.len()) + ROW + ROW / 2;
    }
    let label = Escaped(&panels.iter().map(|(caption, _)| caption.as_str()).collect::<Vec<_>>().join("; ")).to_string();
    let markers = PALETTE.iter().chain([&RED]).fold(String::new(), |markers, colour| {
        let (id, size) = (&colour[1..], r#"viewBox="0 0 8 8" refX="14" refY="4" markerWidth="6" markerHeight="6""#);
        markers
            + &format!(
                r#"<marker id="tip-{id}" {size} orient="auto"><path d="M0 0L8 4L0 8z" fill="{colour}"/></marker>"#
            )
    });
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" viewBox=\"0 0 {width} {height}\" \
         role=\"img\" aria-label=\"{label}\" font-family=\"system-ui, sans-serif\" font-size=\"13\">\n\
         <defs>{markers}</defs>\n<rect width=\"{width}\" height=\"{height}\" fill=\"#fff\"/>\n{body}</svg>\n"
    )
}

struct Panel<'a> {
    out: &'a mut String,
    trace: &'a Trace,
    top: usize,
    kinds: Vec<&'a str>,
    width: usize,
}

fn x(node: NodeId) -> usize {
    LEFT + index(node) * LANE
}

impl<'a> Panel<'a> {
    fn y(&self, step: usize) -> usize {
        self.top + HEADER + step * ROW - ROW / 2
    }

    fn text_column(&self) -> usize {
        LEFT + self.trace.initial.len() * LANE - LANE / 2
    }

    fn colour(&mut self, message: &'a Envelope) -> &'static str {
        let kind = message.label.split([' ', ',', ':']).next().unwrap_or_default();
        let at = self.kinds.iter().position(|&known| known == kind).unwrap_or_else(|| {
            self.kinds.push(kind);
            self.kinds.len() - 1
        });
        if message.forged { RED } else { PALETTE[at % PALETTE.len()] }
    }

    fn draw(&mut self, caption: &str) -> fmt::Result {
        let (trace, y) = (self.trace, self.top + 22);
        writeln!(self.out, r#"<text x="12" y="{y}" font-weight="bold" fill="{INK}">{}</text>"#, Escaped(caption))?;
        self.width = 24 + caption.chars().count() * CHARACTER;
        for node in (1..).map(NodeId).take(trace.initial.len()) {
            self.lifeline(node)?;
        }
        let mut arriving = vec![None; trace.steps.len()];
        for message in &trace.messages {
            self.arrow(message)?;
            if let Fate::Delivered(step) = message.fate {
                arriving[step - 1] = Some(message);
            }
        }
        (1..).zip(&trace.steps).zip(arriving).try_for_each(|((number, step), message)| self.row(number, step, message))
    }

    fn lifeline(&mut self, node: NodeId) -> fmt::Result {
        let (x, y) = (x(node), self.top + HEADER - 12);
        let (colour, role) = if self.trace.liars.contains(&node) { (RED, " (liar)") } else { (INK, "") };
        writeln!(self.out, r#"<text x="{x}" y="{y}" text-anchor="middle" fill="{colour}">{node}{role}</text>"#)?;
        let steps = (1..).zip(&self.trace.steps).filter(|(_, step)| step.node == Some(node));
        let mut changes = vec![(y + 6, Condition::Up)];
        changes.extend(steps.filter_map(|(number, step)| Some((self.y(number), step.state.as_ref()?.condition))));
        changes.dedup_by_key(|(_, condition)| *condition);
        changes.push((self.y(self.trace.steps.len()) + ROW, Condition::Down));
        for (&(from, condition), &(to, _)) in changes.iter().zip(&changes[1..]) {
            let dashes = match condition {
                Condition::Up => "none",
                Condition::Paused => "2 5",
                Condition::Down => continue,
            };
            writeln!(
                self.out,
                r##"<path d="M{x} {from}V{to}" stroke="#aab4bf" stroke-width="2" stroke-dasharray="{dashes}"/>"##
            )?;
        }
        Ok(())
    }

    fn arrow(&mut self, message: &'a Envelope) -> fmt::Result {
        let (colour, x1, y1, sent) = (self.colour(message), x(message.from), self.y(message.sent), message.sent);
        let (ends, fate) = match message.fate {
            Fate::Delivered(step) => (step, ""),
            Fate::Lost(step) => (step, " (lost)"),
            Fate::InFlight => (sent, " (not delivered)"),
        };
        write!(self.out, r#"<g data-sent="{sent}" data-ends="{ends}" stroke="{colour}" stroke-width="1.4">"#)?;
        write!(self.out, "<title>{} to {}: {}{fate}</title>", message.from, message.to, Escaped(&message.label))?;
        if let Fate::Delivered(step) = message.fate {
            let (x2, y2) = (x(message.to), self.y(step));
            write!(self.out, r#"<path d="M{x1} {y1}L{x2} {y2}" marker-end="url(#tip-{})"/>"#, &colour[1..])?;
        } else {
            // The stub stops short of the receiver's lifeline.
            let x2 = if message.to > message.from { x(message.to) - LANE / 4 } else { x(message.to) + LANE / 4 };
            let y2 = y1 + ROW / 2;
            write!(self.out, r#"<path d="M{x1} {y1}L{x2} {y2}" stroke-dasharray="3 3"/>"#)?;
            if message.fate != Fate::InFlight {
                write!(self.out, r#"<path d="M{x2} {y2}m-3 -3l6 6m0 -6l-6 6" stroke="{RED}"/>"#)?;
            }
        }
        writeln!(self.out, "</g>")
    }

    fn row(&mut self, number: usize, step: &Step, message: Option<&'a Envelope>) -> fmt::Result {
        let (y, column) = (self.y(number), self.text_column());
        let (band, baseline) = (y - ROW / 2, y + 4);
        let (fill, opacity) = match (&step.conflict, &step.chosen) {
            (Some(_), _) => (RED, "0.12"),
            (None, Some(_)) => ("#f5b800", "0.2"),
            (None, None) => ("#fff", "0"),
        };
        write!(self.out, r#"<g data-step="{number}">"#)?;
        write!(self.out, r#"<rect y="{band}" width="100%" height="{ROW}" fill="{fill}" fill-opacity="{opacity}"/>"#)?;
        write!(self.out, r#"<text x="36" y="{baseline}" text-anchor="end" fill="{MUTED}">{number}</text>"#)?;
        self.symbol(step, y)?;
        let colour = match (message, step.kind) {
            (Some(message), _) => self.colour(message),
            (None, Kind::Fault) => RED,
            (None, _) => INK,
        };
        let parts = [
            (Some(step.text.clone()), colour),
            (message.filter(|message| message.forged).map(|_| "(a lie)".to_owned()), RED),
            (Some(step.notes.join(", ")).filter(|notes| !notes.is_empty()), INK),
            (step.synced.then(|| "syncs".to_owned()), MUTED),
            (Some(step.decisions.join(", ")).filter(|decisions| !decisions.is_empty()), GREEN),
            (step.chosen.as_ref().map(|value| format!("★ {value} is chosen")), GOLD),
            (step.conflict.clone(), RED),
        ];
        write!(self.out, r#"<text x="{column}" y="{baseline}">"#)?;
        let mut right = column;
        for (text, colour) in parts.iter().filter_map(|(text, colour)| Some((text.as_ref()?, colour))) {
            write!(self.out, r#"<tspan dx="6" fill="{colour}">{} </tspan>"#, Escaped(text))?;
            right += (text.chars().count() + 1) * CHARACTER;
        }
        self.width = self.width.max(right);
        writeln!(self.out, "</text></g>")
    }

    fn symbol(&mut self, step: &Step, y: usize) -> fmt::Result {
        let Some(x) = step.node.map(x) else {
            let (from, to) = (LEFT - 16, self.text_column() - 16);
            let colour = if step.kind == Kind::Fault { RED } else { GREEN };
            return write!(self.out, r#"<path d="M{from} {y}H{to}" stroke="{colour}" stroke-dasharray="7 4"/>"#);
        };
        if step.chosen.is_some() {
            write!(self.out, r#"<circle cx="{x}" cy="{y}" r="9" fill="none" stroke="{GOLD}" stroke-width="2"/>"#)?;
        }
        match step.kind {
            Kind::Fault => {
                write!(self.out, r#"<path d="M{x} {y}m-6 -6l12 12m0 -12l-12 12" stroke="{RED}" stroke-width="3"/>"#)
            }
            _ if !step.decisions.is_empty() => {
                write!(self.out, r#"<path d="M{x} {y}m0 -7l7 7l-7 7l-7 -7z" fill="{GREEN}"/>"#)
            }
            Kind::Timeout | Kind::Detector => {
                write!(self.out, r##"<circle cx="{x}" cy="{y}" r="4" fill="#fff" stroke="{INK}" stroke-width="1.5"/>"##)
            }
            Kind::Request | Kind::Receive | Kind::Repair => {
                write!(self.out, r#"<circle cx="{x}" cy="{y}" r="4" fill="{INK}"/>"#)
            }
        }
    }
}

/// Text for an XML element or a quoted attribute.
struct Escaped<'a>(&'a str);

impl fmt::Display for Escaped<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.chars().try_for_each(|character| match character {
            '&' => f.write_str("&amp;"),
            '<' => f.write_str("&lt;"),
            '>' => f.write_str("&gt;"),
            '"' => f.write_str("&quot;"),
            // XML cannot represent these, not even as references.
            '\0'..' ' | '\u{fffe}' | '\u{ffff}' => f.write_char(char::REPLACEMENT_CHARACTER),
            other => f.write_char(other),
        })
    }
}
