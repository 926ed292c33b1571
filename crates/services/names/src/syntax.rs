//! Validates the name of a new player: words that follow RFC 8265 (PRECIS, usernames with their case preserved), with single spaces between.

use crate::lookalikes::PLACEHOLDER_PREFIX;
use crate::tags::MAX_BASE;
use crate::typing::normalize;
use icu_properties::props::{BidiClass, DefaultIgnorableCodePoint, GeneralCategory};
use icu_properties::{CodePointMapData, CodePointSetData};
use precis_profiles::precis_core::{DerivedPropertyValue, IdentifierClass, StringClass};
use unicode_normalization::UnicodeNormalization;
use world::PlayerName;
use world::name::NameError;

/// Words that pages show in place of a name.
const RESERVED: [&str; 3] = ["you", "nobody", "somebody"];

/// Why no new player can have a name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidName {
    /// The name breaks a rule.
    #[error("no new player can be called {}: {}", quoted(.0), .1)]
    Refused(String, &'static str),
    /// A proxy may turn `sid%2F` in a path into `sid`. Earlier releases have allowed such names.
    #[error("no new player can be called {}: a slash or a backslash would be lost from addresses", quoted(.0.as_str()))]
    Slash(PlayerName),
    /// The name is too long for a tag.
    #[error("no new player can be called {}: it gets a tag like .4821, so it may have at most {MAX_BASE} bytes", quoted(.0.as_str()))]
    NoRoomForTag(PlayerName),
    /// The name is too long.
    #[error(transparent)]
    Name(#[from] NameError),
}

/// Like `{:?}`, which would also escape every nonspacing mark, and so garble the words of many scripts.
fn quoted(name: &str) -> String {
    format!("\"{}\"", name.escape_debug()).replace("\\'", "'")
}

/// Checks and normalizes the name that a new player asks for.
pub fn validate(text: &str) -> Result<PlayerName, InvalidName> {
    let refused = |why| InvalidName::Refused(text.chars().take(80).collect(), why);
    let name = normalize(text);

    if !name.split(' ').all(follows_profile) {
        return Err(refused("names are made of letters, digits, spaces and the signs of an English keyboard"));
    }
    if name.trim_matches('.').is_empty() {
        return Err(refused("it would be lost from addresses"));
    }
    if name.starts_with(PLACEHOLDER_PREFIX) || RESERVED.contains(&name.to_lowercase().as_str()) {
        return Err(refused("it means something else"));
    }

    let name = PlayerName::new(&name)?;
    if name.as_str().contains(['/', '\\']) { Err(InvalidName::Slash(name)) } else { Ok(name) }
}

/// Checks one normalized word. The library's own `enforce` knows only Unicode 6.3, and refuses a combining mark within a
/// right-to-left word, which RFC 5893 allows.
fn follows_profile(word: &str) -> bool {
    let class = IdentifierClass::default();
    let is_newer = |letter: &char| {
        class.get_value_from_char(*letter) == DerivedPropertyValue::Unassigned && is_letter_or_digit(*letter)
    };
    let known: String = word.chars().filter(|letter| !is_newer(letter)).collect();
    !word.is_empty() && class.allows(&known).is_ok() && satisfies_bidi_rule(word)
}

/// Whether RFC 8264, section 8, derives `PVALID` for a code point that has no exception.
fn is_letter_or_digit(letter: char) -> bool {
    use GeneralCategory as Category;
    let is_listed = matches!(
        CodePointMapData::<Category>::new().get(letter),
        Category::LowercaseLetter
            | Category::UppercaseLetter
            | Category::OtherLetter
            | Category::DecimalNumber
            | Category::ModifierLetter
            | Category::NonspacingMark
            | Category::SpacingMark
    );
    is_listed && !CodePointSetData::new::<DefaultIgnorableCodePoint>().contains(letter) && letter.nfkc().eq([letter])
}

/// RFC 5893, section 2. It applies only to a word with a right-to-left character.
fn satisfies_bidi_rule(word: &str) -> bool {
    use BidiClass as Class;
    const LETTERS: [Class; 2] = [Class::RightToLeft, Class::ArabicLetter];
    const DIGITS: [Class; 2] = [Class::EuropeanNumber, Class::ArabicNumber];
    const NEUTRAL: [Class; 6] = [
        Class::EuropeanSeparator,
        Class::CommonSeparator,
        Class::EuropeanTerminator,
        Class::OtherNeutral,
        Class::BoundaryNeutral,
        Class::NonspacingMark,
    ];
    let classes: Vec<Class> = word.chars().map(|letter| CodePointMapData::<Class>::new().get(letter)).collect();
    if !classes.iter().any(|class| LETTERS.contains(class) || *class == Class::ArabicNumber) {
        return true;
    }
    let may_end = |class: &Class| LETTERS.contains(class) || DIGITS.contains(class);
    LETTERS.contains(&classes[0])
        && classes.iter().all(|class| may_end(class) || NEUTRAL.contains(class))
        && classes.iter().rfind(|class| **class != Class::NonspacingMark).is_some_and(may_end)
        && !DIGITS.iter().all(|digits| classes.contains(digits))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_with_marks_stay_as_typed_also_in_a_refusal() {
        for text in ["ကျော်", "မြို့", "བསྒྲུབས", "ที่นี่", "ខ្ញុំ", "स्त्रियाँ", "שָׁלוֹם", "Nguyễn", "علی\u{200c}رضا"]
        {
            assert_eq!(validate(text).map(|name| name.to_string()), Ok(text.to_owned()));
        }
        for text in ["ကျော်/", "d'ที่นี่ ☃"] {
            assert!(validate(text).is_err_and(|error| error.to_string().contains(text)), "{text}");
        }
    }

    #[test]
    fn names_are_normalized_or_refused() {
        for text in ["scrat", "Sid the Sloth", "mammut-7", "Сид", "雪豹", "wwwwwwwwmmmmmmmmwwwwwwwwmmmmmmmm"] {
            assert_eq!(validate(text).map(|name| name.to_string()), Ok(text.to_owned()));
        }
        assert_eq!(validate(" ｓid "), Ok("sid".parse().expect("a name")));
        for text in [
            "",
            " ",
            "\u{200b}",
            "\u{202e}tarcs",
            "si\u{ad}d",
            "you",
            "You",
            "~x",
            "a\tb",
            "☃",
            "🦣",
            ".",
            "..",
            "a/",
            "a\\b",
            "a／b",
        ] {
            assert!(validate(text).is_err(), "{text:?}");
        }
    }

    #[test]
    fn right_to_left_names_may_have_marks_and_letters_of_newer_scripts() {
        // Arabic with a shadda, pointed Hebrew, Dhivehi and Adlam.
        for text in ["محمّد", "דָּוִד", "ދިވެހި", "𞤀𞤣𞤤𞤢𞤥", "علي7"] {
            assert!(validate(text).is_ok(), "{text:?}");
        }
        for text in ["aمحمد", "محمدa", "7علي", "علي-", "علي7٧", "𞤀a"] {
            assert!(validate(text).is_err(), "{text:?}");
        }
    }
}
