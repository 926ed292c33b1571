//! A table for the terminal, which is also valid Markdown.

use crate::common::html::Html;
use std::fmt;

#[derive(Debug)]
pub struct Table {
    /// The headings come first.
    rows: Vec<Vec<String>>,
}

impl Table {
    pub fn new(headings: impl IntoIterator<Item = impl ToString>) -> Self {
        Self { rows: vec![headings.into_iter().map(|heading| heading.to_string()).collect()] }
    }

    /// Adds a row. Missing cells are empty.
    pub fn row(&mut self, name: impl fmt::Display, cells: impl IntoIterator<Item = String>) {
        let mut row: Vec<_> = std::iter::once(name.to_string()).chain(cells).collect();
        row.resize(self.rows[0].len(), String::new());
        self.rows.push(row);
    }

    /// The rows of the same table on a web page.
    pub fn html(&self) -> Html {
        let mut html = Html::default();
        html.add("tr", Html::each("th", &self.rows[0]));
        self.rows[1..].iter().for_each(|row| html.row(row));
        html
    }

    /// Exchanges rows and columns.
    #[must_use]
    pub fn transposed(&self) -> Self {
        let column = |nth: usize| self.rows.iter().map(|row| row[nth].clone()).collect();
        Self { rows: (0..self.rows[0].len()).map(column).collect() }
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        /// A longer cell, such as a list of errors, does not widen its column.
        const MAX_WIDTH: usize = 48;
        let lengths = |column: usize| self.rows.iter().map(move |row| row[column].chars().count());
        let width = |column| lengths(column).filter(|length| *length <= MAX_WIDTH).fold(1, usize::max);
        let widths: Vec<usize> = (0..self.rows[0].len()).map(width).collect();

        for (nth, row) in self.rows.iter().enumerate() {
            row.iter().zip(&widths).try_for_each(|(cell, width)| write!(f, "| {cell:width$} "))?;
            writeln!(f, "|")?;
            if nth == 0 {
                widths.iter().try_for_each(|width| write!(f, "|{}", "-".repeat(width + 2)))?;
                writeln!(f, "|")?;
            }
        }
        Ok(())
    }
}

/// Names and their values in one cell.
pub fn list(entries: impl IntoIterator<Item = (impl fmt::Display, impl fmt::Display)>) -> String {
    let entries: Vec<_> = entries.into_iter().map(|(name, value)| format!("{name} {value}")).collect();
    if entries.is_empty() { "none".to_owned() } else { entries.join(", ") }
}

#[test]
fn columns_are_aligned_and_short_rows_are_filled() {
    let mut table = Table::new(["", "µs"]);
    table.row("one", ["100".to_owned()]);
    table.row(2, []);
    assert_eq!(table.to_string(), "|     | µs  |\n|-----|-----|\n| one | 100 |\n| 2   |     |\n");
}
