//! `webhooks.toml`: where events are sent, and which.

use crate::ServiceError;
use outbound::WebhookSecret;
use serde::Deserialize;
use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::Path;
use url::Url;
use wire::history::EventFilter;
use world::{EventKind, FieldId, PlayerName, Rect};

const MAX_WEBHOOKS: usize = 64;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    #[serde(default)]
    webhook: Vec<Entry>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    name: String,
    url: String,
    secret: String,
    old_secret: Option<String>,
    #[serde(default)]
    types: Vec<String>,
    player: Option<String>,
    area: Option<[u32; 4]>,
    #[serde(default)]
    from: Start,
}

/// Where a new webhook begins.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Start {
    #[default]
    Now,
    Oldest,
}

impl Start {
    fn word(self) -> &'static str {
        match self {
            Self::Now => "now",
            Self::Oldest => "oldest",
        }
    }
}

/// A receiver of events.
#[derive(Clone, PartialEq, Eq)]
pub struct Webhook {
    /// Its cursor is stored under this name.
    pub name: String,
    pub url: Url,
    /// Each signs every delivery.
    pub secrets: Vec<WebhookSecret>,
    pub filter: EventFilter,
    pub start: Start,
}

impl Webhook {
    /// Describes the entry beside its saved cursor: `now`, `oldest` or later `removed`, and the URL.
    pub fn tag(&self) -> String {
        format!("{} {}", self.start.word(), self.url)
    }

    /// Whether the cursor with this tag belongs to this entry. A URL that is corrected in place keeps the cursor.
    pub fn continues(&self, tag: &str) -> bool {
        tag.split_once(' ').is_none_or(|(start, url)| url == self.url.as_str() || start == self.start.word())
    }
}

/// The tag of an entry that has left the file, unless `tag` says so already.
pub fn removed_tag(tag: &str) -> Option<String> {
    tag.split_once(' ').map(|(_, url)| format!("removed {url}")).filter(|removed| removed != tag)
}

/// The webhooks in the file; none if there is no file.
pub fn read(path: &Path) -> Result<Vec<Webhook>, ServiceError> {
    Ok(read_with_text(path)?.map(|(_, hooks)| hooks).unwrap_or_default())
}

pub fn read_with_text(path: &Path) -> Result<Option<(String, Vec<Webhook>)>, ServiceError> {
    let bytes = match std::fs::read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        read => read.map_err(|error| ServiceError::io("read", path, error))?,
    };

    let refused = |reason| ServiceError::WebhookFile { path: path.to_owned(), reason };
    let text = world::text::decode(bytes).map_err(|why| refused(why.to_string()))?;
    let hooks = parse(&text).map_err(refused)?;
    Ok(Some((text, hooks)))
}

pub fn parse(text: &str) -> Result<Vec<Webhook>, String> {
    // The parser's own message quotes the line, which may hold a secret.
    let explain = |error: toml::de::Error| {
        let before = text.get(..error.span().unwrap_or_default().start).unwrap_or_default();
        format!("line {}: {}", before.matches('\n').count() + 1, error.message())
    };
    let File { webhook: entries } = toml::from_str(text).map_err(explain)?;
    if entries.len() > MAX_WEBHOOKS {
        return Err(format!("it has {} webhooks: at most {MAX_WEBHOOKS} are allowed", entries.len()));
    }
    let mut names = BTreeSet::new();
    if let Some(twice) = entries.iter().find(|entry| !names.insert(&entry.name)) {
        return Err(format!("two webhooks are called {:?}", twice.name));
    }
    entries.iter().map(|entry| entry.check().map_err(|why| format!("webhook {:?}: {why}", entry.name))).collect()
}

impl Entry {
    fn check(&self) -> Result<Webhook, Box<dyn std::error::Error>> {
        let url = Url::parse(&self.url).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        let kinds: Vec<EventKind> = self.types.iter().map(|word| word.parse()).collect::<Result<_, _>>()?;
        let area = self.area.map(|[x, y, w, h]| Rect::new(FieldId::new(x, y)?, w, h)).transpose()?;
        let player = self.player.as_deref().map(str::parse::<PlayerName>).transpose()?;
        Ok(Webhook {
            name: self.name.clone(),
            url: url.ok_or("`url` must begin with https:// or http://, and escape / ? # in a password")?,
            secrets: std::iter::once(&self.secret)
                .chain(&self.old_secret)
                .map(|text| text.parse())
                .collect::<Result<_, _>>()?,
            filter: EventFilter::default().kinds(kinds).area(area).player(player),
            start: self.from,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: &str =
        "[[webhook]]\nname = 'a'\nurl = 'https://a.example/in'\nsecret = 'whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw'\n";

    #[test]
    fn a_file_from_any_editor_is_read() {
        let text = format!("\u{feff}{GOOD}types =\u{a0}['Claimed']\narea = [1, 2, 3, 4]\n").replace('\n', "\r\n");
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>()).unwrap();

        let hooks = read(file.path()).unwrap();
        assert_eq!((&hooks[0].filter.kinds[..], hooks[0].secrets.len()), (&[EventKind::Claimed][..], 1));
    }

    #[test]
    fn mistakes_are_named_without_the_secret() {
        for (text, cause) in [
            (GOOD.repeat(2), "two webhooks"),
            (GOOD.replace("https", "ftp"), "`url` must"),
            (GOOD.replace("LaLaSw", ""), "24 to 64 bytes"),
            (GOOD.replace("Sw'", "Sw"), "line 4"),
            (format!("{GOOD}types = ['claim']"), "no type of event"),
            (format!("{GOOD}typs = []"), "typs"),
        ] {
            let error = parse(&text).err().unwrap();
            assert!(error.contains(cause) && !error.contains("MfKQ"), "{error}");
        }
    }
}
