//! A benchmark names each figure once. Scripts get the figures as JSON, and people get tables that follow from the same tree.

use generator::common::grouped_rate;
use generator::table::{Table, list};
use generator::{Failure, say};
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::fmt;

/// A record with at most this many values, such as a rate with its p50 and p99, fits in one cell.
const VALUES_PER_CELL: usize = 3;
/// Records whose labels together are longer than this get a column each, instead of a row.
const MAX_HEADING_BYTES: usize = 100;

/// A record of figures. `figures!(rounds, p50_ms = latency.ms(0.5))` has the JSON keys `rounds` and `p50_ms`.
macro_rules! figures {
    (@value $key:ident) => { $key };
    (@value $key:ident $value:expr) => { $value };
    ($($key:ident $(= $value:expr)?),* $(,)?) => {
        $crate::bench::report::Figures::record(vec![
            $((stringify!($key), $crate::bench::report::Figures::of(&figures!(@value $key $($value)?)))),*
        ])
    };
}
pub(super) use figures;

/// JSON whose keys keep their order. `serde_json`'s feature for that would also reorder the servers' answers.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Figures {
    Record(IndexMap<String, Self>),
    List(Vec<Self>),
    Value(Value),
}

impl Figures {
    pub fn of(value: &impl Serialize) -> Self {
        Self::parse(serde_json::to_string(value))
    }

    /// Not generic, so that the decoder is compiled once.
    fn parse(json: serde_json::Result<String>) -> Self {
        json.and_then(|json| serde_json::from_str(&json)).expect("the keys of a report are strings")
    }

    pub fn record(entries: Vec<(&str, Self)>) -> Self {
        Self::Record(entries.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
    }

    /// Adds the entries of another record.
    pub fn and(mut self, more: Self) -> Self {
        if let (Self::Record(own), Self::Record(more)) = (&mut self, more) {
            own.extend(more);
        }
        self
    }

    pub fn print(&self, is_json: bool) -> Result<(), Failure> {
        let text = if is_json { serde_json::to_string(self)? } else { self.to_string() };
        say!("{}", text.trim_end());
        Ok(())
    }

    /// All of it in one line.
    pub fn line(&self) -> String {
        match self {
            Self::Record(entries) => list(entries.iter().map(|(key, value)| (label("", key), value.line()))),
            Self::List(items) => items.iter().map(Self::line).collect::<Vec<_>>().join(" / "),
            Self::Value(Value::String(text)) => text.clone(),
            Self::Value(value) => value.as_f64().map_or_else(|| value.to_string(), number),
        }
    }

    fn is_value(&self) -> bool {
        matches!(self, Self::Value(_))
    }

    fn has_keys_of(&self, other: &Self) -> bool {
        matches!((self, other), (Self::Record(own), Self::Record(other)) if !own.is_empty() && own.keys().eq(other.keys()))
    }
}

impl fmt::Display for Figures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Section { title: String::new(), records: vec![(String::new(), self)] }.write(f, "")
    }
}

/// Named records that share a table.
struct Section<'a> {
    title: String,
    records: Vec<(String, &'a Figures)>,
}

impl Section<'_> {
    /// Writes the table, and then those that are nested in its records.
    fn write(&self, f: &mut fmt::Formatter<'_>, parent: &str) -> fmt::Result {
        let title = label(parent, &self.title);
        let is_alone = self.records.len() == 1;
        let mut records = Vec::new();
        for (name, figures) in &self.records {
            let mut record = FlatRecord { name, is_alone, cells: IndexMap::new(), nested: Vec::new() };
            record.add(String::new(), figures);
            records.push(record);
        }

        let labels: indexmap::IndexSet<_> = records.iter().flat_map(|record| record.cells.keys()).collect();
        let mut table = Table::new([&title].into_iter().chain(labels.iter().copied()));
        for FlatRecord { name, cells, .. } in &records {
            table.row(name, labels.iter().map(|label| cells.get(*label).cloned().unwrap_or_default()));
        }
        if records.len() <= 2 || labels.iter().map(|label| label.len()).sum::<usize>() > MAX_HEADING_BYTES {
            table = table.transposed();
        }
        if !labels.is_empty() {
            writeln!(f, "{table}")?;
        }

        for FlatRecord { name, nested, .. } in records {
            nested.iter().try_for_each(|section| section.write(f, &label(&title, name)))?;
        }
        Ok(())
    }
}

/// A record's cells by their labels, and the parts of it that need tables of their own.
struct FlatRecord<'a> {
    name: &'a str,
    /// Whether no other record shares its table.
    is_alone: bool,
    cells: IndexMap<String, String>,
    nested: Vec<Section<'a>>,
}

impl<'a> FlatRecord<'a> {
    fn add(&mut self, path: String, figures: &'a Figures) {
        match figures {
            Figures::Value(Value::Null) => {}
            Figures::List(items) if !items.iter().all(Figures::is_value) => {
                let records = (1..).zip(items).map(|(nth, item)| (nth.to_string(), item)).collect();
                self.nested.push(Section { title: path, records });
            }
            Figures::Record(entries)
                if path.is_empty() || entries.len() > VALUES_PER_CELL || !entries.values().all(Figures::is_value) =>
            {
                self.add_entries(&path, entries);
            }
            _ => _ = self.cells.insert(path, figures.line()),
        }
    }

    /// Neighbours with the same keys, such as `tested` and `baseline`, are shown side by side.
    fn add_entries(&mut self, path: &str, entries: &'a IndexMap<String, Figures>) {
        let entries: Vec<_> = entries.iter().map(|(key, value)| (label("", key), value)).collect();
        let is_alone = self.is_alone;
        for alike in entries.chunk_by(|(_, one), (_, next)| is_alone && one.has_keys_of(next)) {
            match alike {
                [(key, value)] => self.add(label(path, key), value),
                _ => self.nested.push(Section { title: path.to_owned(), records: alike.to_vec() }),
            }
        }
    }
}

fn label(path: &str, key: &str) -> String {
    let separator = if path.is_empty() || key.is_empty() { "" } else { ": " };
    format!("{path}{separator}{}", key.replace('_', " "))
}

/// At least four significant digits.
fn number(value: f64) -> String {
    if value >= 1_000.0 {
        return grouped_rate(value);
    }
    format!("{value:.3e}").parse().unwrap_or(value).to_string()
}

#[cfg(test)]
mod tests {
    #[test]
    fn json_keeps_the_order_of_keys_and_the_types_of_numbers() {
        let report = figures!(z = 1, a = [2.0], none = f64::NAN).and(figures!(more = "x"));
        assert_eq!(serde_json::to_string(&report).unwrap(), r#"{"z":1,"a":[2.0],"none":null,"more":"x"}"#);
    }

    #[test]
    fn lists_and_records_with_the_same_keys_get_tables_of_their_own() {
        let run = |p50_ms: f64| figures!(p50_ms);
        let report =
            figures!(players = 2_000, tested = run(0.123_456), baseline = run(2.0), rounds = [1.0, 2.0, 3.0].map(run));
        let text = report.to_string();
        for line in ["| players | 2,000 |", "| p50 ms | 0.1235 | 2        |", "| rounds | p50 ms |"] {
            assert!(text.contains(line), "{text}");
        }
    }
}
