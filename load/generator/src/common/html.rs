//! Writes a report as a web page: a single file with no script, which loads nothing from elsewhere. All text is escaped here.

const STYLE: &str = "
body { font: 15px/1.5 system-ui, sans-serif; color: #1f2328; margin: 2rem auto; max-width: 900px; padding: 0 1rem; }
h1 { font-size: 1.6rem; margin-bottom: 0; } h2 { font-size: 1.1rem; margin: 2rem 0 .3rem; }
table { border-collapse: collapse; margin: .6rem 0; } td, th { padding: .2rem .9rem .2rem 0; text-align: right; }
th { font-weight: 600; border-bottom: 1px solid #d0d7de; } td:first-child, th:first-child { text-align: left; }
.good { color: #1a7f37; } .bad { color: #b3261e; font-weight: 600; } .dim { color: #656d76; }
code { background: #f6f8fa; padding: .15rem .35rem; border-radius: 4px; word-break: break-all; }
.tiles { display: flex; flex-wrap: wrap; gap: .8rem; margin: 1rem 0; }
.tile { border: 1px solid #d0d7de; border-radius: 8px; padding: .6rem 1rem; min-width: 8rem; }
.tile b { display: block; font-size: 1.35rem; } svg { max-width: 100%; height: auto; }
table { font-variant-numeric: tabular-nums; } h3 { font-size: .9rem; margin: 1rem 0 0; } li { white-space: pre-wrap; }
.track { position: relative; width: 16rem; height: 1rem; background: #e6eef4; } .track div { position: absolute; }
.fill { height: 100%; background: #8fa9bd; } .range { top: 45%; height: 10%; background: #1f2328; }
.ours { font-weight: 600; } .ours .fill { background: #1d7fb8; }";

/// A piece of a page. Text converts to it by being escaped.
#[derive(Debug, Default)]
pub struct Html(String);

impl<T: AsRef<str>> From<T> for Html {
    fn from(text: T) -> Self {
        Self(text.as_ref().replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;"))
    }
}

impl Html {
    /// Markup that is taken as it is, such as a chart.
    pub fn raw(markup: String) -> Self {
        Self(markup)
    }

    /// An element for each item.
    pub fn each(tag: &'static str, items: impl IntoIterator<Item: Into<Self>>) -> Self {
        let mut all = Self::default();
        for item in items {
            all.add(tag, item);
        }
        all
    }

    /// Appends an element. `tag` may name a class of the style sheet, as in `p.dim`.
    pub fn add(&mut self, tag: &'static str, content: impl Into<Self>) -> &mut Self {
        let Self(content) = content.into();
        match tag.split_once('.') {
            Some((tag, class)) => self.0.extend(["<", tag, " class=", class, ">", &content, "</", tag, ">"]),
            None => self.0.extend(["<", tag, ">", &content, "</", tag, ">"]),
        }
        self
    }

    /// Appends a row to a table.
    pub fn row(&mut self, cells: impl IntoIterator<Item: Into<Self>>) {
        self.add("tr", Self::each("td", cells));
    }

    /// The whole document, with this as its body.
    pub fn into_page(self, title: &str) -> String {
        let (Self(title), Self(body)) = (title.into(), self);
        format!(
            "<!doctype html><html lang=en><meta charset=utf-8><meta name=viewport content='width=device-width'>\
             <title>{title}</title><style>{STYLE}</style><h1>{title}</h1>{body}</html>\n"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nested_text_is_escaped_once() {
        let mut html = Html::default();
        html.add("ul.dim", Html::each("li", ["a<b & c>d"]));
        assert_eq!(html.0, "<ul class=dim><li>a&lt;b &amp; c&gt;d</li></ul>");
    }
}
