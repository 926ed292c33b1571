//! What a world adds to the web page: pictures, and the buttons and facts of a field's panel. It needs feature level 7.

use crate::{CollectionName, EntryKind};
use serde::{Deserialize, Serialize};

/// The most buttons of a world, and the most facts.
pub const MAX_PANEL_ROWS: usize = 16;
/// The longest name of a picture's file, in bytes.
pub const MAX_PICTURE_NAME: usize = 64;

/// The part of a rule book that only the page reads.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PageRules {
    /// The entries that have a picture of their own, each with the name of its file.
    pub pictures: Vec<(EntryKind, u8, String)>,
    /// The buttons in a field's panel.
    pub buttons: Vec<Button>,
    /// The members of documents that the panel shows.
    pub facts: Vec<Fact>,
}

/// A button that makes a call with the selected field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Button {
    /// Its text.
    pub label: String,
    /// The name of the call.
    pub call: String,
    /// The fields that have the button.
    pub on: Vec<FieldOwner>,
    /// The collection in which the field must have a document.
    pub needs: Option<CollectionName>,
}

/// Who owns a field, as one player sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum FieldOwner {
    /// The player.
    Own,
    /// Another player.
    Other,
    /// Nobody.
    Free,
}

/// A member of a document, on the selected field or on the player.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Fact {
    /// The text before the value.
    pub label: String,
    /// The document's collection.
    pub collection: CollectionName,
    /// The member, at the document's top level.
    pub member: String,
    /// Whether the value is a time in milliseconds, which the page counts down to.
    pub is_deadline: bool,
}

impl PageRules {
    /// The file of an entry's picture.
    pub fn picture(&self, kind: EntryKind, id: u8) -> Option<&str> {
        self.pictures.iter().find(|it| (it.0, it.1) == (kind, id)).map(|(.., file)| file.as_str())
    }
}

impl FieldOwner {
    /// The word in world files and JSON.
    pub fn word(self) -> &'static str {
        match self {
            Self::Own => "own",
            Self::Other => "other",
            Self::Free => "free",
        }
    }
}

/// The media type of a picture's file; `None` unless the name is a plain one, with the extension of an image.
pub fn picture_type(file: &str) -> Option<&'static str> {
    let (stem, extension) = file.split_once('.').filter(|_| file.len() <= MAX_PICTURE_NAME)?;
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    match extension.to_ascii_lowercase().as_str() {
        _ if stem.is_empty() || !stem.bytes().all(is_plain) => None,
        "svg" => Some("image/svg+xml"),
        "png" => Some("image/png"),
        "webp" => Some("image/webp"),
        _ => None,
    }
}

#[test]
fn a_picture_name_cannot_leave_its_directory() {
    assert_eq!(picture_type("Red_banner-2.PNG"), Some("image/png"));
    for name in ["../a.svg", "a/b.svg", "a\\b.svg", ".svg", "a.svg.bak", "a", "a.html", "a\0.svg"] {
        assert_eq!(picture_type(name), None, "{name}");
    }
}
