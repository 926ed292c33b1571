//! Fills the placeholders of a table with values from the reports. `load/figures/tables.md` describes the syntax.

use super::reports::Report;
use serde_json::Value;

/// `template` with every `{{...}}` replaced.
pub fn render(template: &str, reports: &[Report]) -> Result<String, String> {
    let mut parts = template.split("{{");
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (placeholder, rest) = part.split_once("}}").ok_or("a placeholder has no `}}`")?;
        text += &evaluate(placeholder, reports).map_err(|problem| format!("{{{{{placeholder}}}}}: {problem}"))?;
        text += rest;
    }
    Ok(text)
}

fn evaluate(placeholder: &str, reports: &[Report]) -> Result<String, String> {
    let mut words = placeholder.split('|').map(str::trim);
    let mut path = words.next().unwrap_or_default().split('/').peekable();
    let name = path.next().unwrap_or_default();

    let report = reports.iter().find(|report| report.run == name || name == "machine").ok_or("there is no such run")?;
    if path.peek().is_none() {
        return Ok(if name == "machine" { report.origin.machine.clone() } else { format!("`{}`", report.command) });
    }

    let mut values = vec![&report.result];
    for step in path {
        let selected: Vec<Vec<&Value>> = values.into_iter().map(|value| select(value, step)).collect();
        if selected.iter().any(Vec::is_empty) {
            return Err(format!("the report has no '{step}' there"));
        }
        values = selected.concat();
    }
    Format::parse(words)?.apply(&values)
}

/// What one step of a path leads to.
fn select<'a>(value: &'a Value, step: &str) -> Vec<&'a Value> {
    let Value::Array(entries) = value else {
        return step.split(" or ").find_map(|key| value.get(key)).into_iter().collect();
    };
    if let Ok(position) = step.parse::<usize>() {
        return entries.get(position).into_iter().collect();
    }

    let is = |value: &Value, text: &str| value.as_str().map_or_else(|| value.to_string(), str::to_owned) == text;
    let holds =
        |entry: &Value, condition: &str| condition.split_once('=').is_some_and(|(key, text)| is(&entry[key], text));
    entries.iter().filter(|entry| step == "*" || step.split(',').all(|condition| holds(entry, condition))).collect()
}

/// How values are printed.
#[derive(Default)]
struct Format {
    factor: Option<f64>,
    decimals: Option<usize>,
    is_cells: bool,
    is_range: bool,
    is_version: bool,
}

impl Format {
    fn parse<'a>(filters: impl Iterator<Item = &'a str>) -> Result<Self, String> {
        let mut format = Self::default();
        for filter in filters {
            let unknown = || format!("'{filter}' is no filter");
            match filter.split_once(' ') {
                Some(("times", factor)) => format.factor = Some(factor.parse().map_err(|_| unknown())?),
                Some(("decimals", count)) => format.decimals = Some(count.parse().map_err(|_| unknown())?),
                None if filter == "cells" => format.is_cells = true,
                None if filter == "range" => format.is_range = true,
                None if filter == "version" => format.is_version = true,
                _ => return Err(unknown()),
            }
        }
        Ok(format)
    }

    fn apply(&self, values: &[&Value]) -> Result<String, String> {
        let mut values = values.to_vec();
        if self.is_range {
            values.sort_by(|one, other| one.as_f64().unwrap_or(0.0).total_cmp(&other.as_f64().unwrap_or(0.0)));
            values = values.first().into_iter().chain(values.last()).copied().collect();
        }

        let mut texts = values.iter().map(|value| self.text(value)).collect::<Result<Vec<_>, _>>()?;
        if self.is_range {
            texts.dedup();
            return Ok(texts.join(" to "));
        }
        Ok(texts.join(if self.is_cells { " | " } else { ", " }))
    }

    /// A count is exact. Other numbers get two significant digits below 100, and three from there on.
    fn text(&self, value: &Value) -> Result<String, String> {
        if let Some(text) = value.as_str() {
            let text =
                if self.is_version { version(text).ok_or_else(|| format!("'{text}' has no version"))? } else { text };
            return Ok(text.to_owned());
        }
        let number = value.as_f64().ok_or_else(|| format!("{value} is no number"))? * self.factor.unwrap_or(1.0);

        let digits = match self.decimals {
            Some(decimals) => format!("{number:.decimals$}"),
            None if value.is_u64() && self.factor.is_none() => value.to_string(),
            None if number == 0.0 => "0".to_owned(),
            None if number.abs() < 0.995 => format!("{number:.2}"),
            None if number.abs() < 9.95 => format!("{number:.1}"),
            None => {
                let unit = 10_f64.powf((number.abs().log10().floor() - 2.0).max(0.0));
                format!("{:.0}", (number / unit).round() * unit)
            }
        };
        Ok(with_commas(&digits))
    }
}

/// The first number with a dot in what a program says about itself.
fn version(text: &str) -> Option<&str> {
    text.split(|letter: char| !letter.is_ascii_digit() && letter != '.').find(|word| word.contains('.'))
}

fn with_commas(digits: &str) -> String {
    let mut text = digits.to_owned();
    let first = usize::from(digits.starts_with('-'));
    let whole = digits.find('.').unwrap_or(digits.len());
    for at in (first + 1..whole).rev().filter(|at| (whole - at).is_multiple_of(3)) {
        text.insert(at, ',');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::figures::reports::Origin;
    use serde_json::json;

    fn rendered(template: &str) -> Result<String, String> {
        let result = json!({
            "count": 31_021, "rate": 110_381.4, "small": [0.743, 1.66, 9.97, 61.4, -123.4, -0.0], "none": null,
            "program": "postgresql-15\t15.18-0+deb12u1",
            "rows": [{"kind": "a", "size": 1, "ms": 206.2}, {"kind": "a", "size": 2, "ms": 111.0}, {"kind": "b", "size": 2, "ms": 3.0}],
        });
        let origin = Origin { build: String::new(), machine: "2 cores".to_owned() };
        render(template, &[Report { run: "r".to_owned(), command: "bench r".to_owned(), origin, seconds: 1, result }])
    }

    #[test]
    fn placeholders_select_and_round() {
        for (template, text) in [
            ("On {{machine}}: {{r}}.", "On 2 cores: `bench r`."),
            ("{{r/count}} {{r/rate}} {{r/count | times 0.001}}", "31,021 110,000 31"),
            ("{{r/small/*}}", "0.74, 1.7, 10, 61, -123, 0"),
            ("{{r/program | version}}", "15.18"),
            ("{{r/small/0 | times 100 | decimals 1}}", "74.3"),
            ("{{r/rows/kind=a/ms | range}}; {{r/rows/kind=b/ms | range}}", "111 to 206; 3.0"),
            ("{{r/rows/size=2/kind | cells}}", "a | b"),
            ("{{r/rows/size=2,kind=a/ms}}", "111"),
        ] {
            assert_eq!(rendered(template).as_deref(), Ok(text));
        }
    }

    #[test]
    fn a_value_that_was_not_measured_is_an_error() {
        for (template, problem) in [
            ("{{other/count}}", "{{other/count}}: there is no such run"),
            ("{{r/rows/kind=c/ms}}", "{{r/rows/kind=c/ms}}: the report has no 'kind=c' there"),
            ("{{r/none}}", "{{r/none}}: null is no number"),
            ("{{r/count | bold}}", "{{r/count | bold}}: 'bold' is no filter"),
        ] {
            assert_eq!(rendered(template), Err(problem.to_owned()));
        }
    }
}
