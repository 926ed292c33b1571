//! Undoes what phones and input methods do to the keys that a player presses.

use crate::untagged;
use icu_properties::props::{GeneralCategory, VariationSelector};
use icu_properties::{CodePointMapData, CodePointSetData};
use precis_profiles::UsernameCasePreserved;
use precis_profiles::precis_core::profile::Rules;
use unicode_normalization::UnicodeNormalization;
use world::PlayerName;
use world::name::NameError;

/// `text` in normal widths, with the signs of an English keyboard, single spaces between words, and a tag in ASCII digits. Apart from the
/// tag, it changes no name that [`validate`](crate::validate) has ever returned.
pub fn normalize(text: &str) -> String {
    let narrow = UsernameCasePreserved::new().width_mapping_rule(text).unwrap_or(text.into());

    let mut plain = String::new();
    for letter in narrow.chars() {
        match replacement(letter) {
            Some(keys) => plain.push_str(keys),
            None => plain.push(letter),
        }
    }

    let words: Vec<&str> = plain.trim().split(' ').filter(|word| !word.is_empty()).collect();
    let name: String = words.join(" ").nfc().collect();

    // The keypad of an Arabic or a Persian keyboard has a decimal separator of its own.
    match name.rsplit_once(['.', '\u{66b}']).map(|(base, tag)| format!("{base}.{}", ascii_digits(tag))) {
        Some(tagged) if untagged(&tagged).is_some() => tagged,
        _ => name,
    }
}

/// `text` with the decimal digits of every script as ASCII digits.
pub fn ascii_digits(text: &str) -> String {
    let is_digit =
        |letter: &char| CodePointMapData::<GeneralCategory>::new().get(*letter) == GeneralCategory::DecimalNumber;
    // Unicode encodes each set of digits in order, from zero. Sets may follow each other without a gap.
    let ascii = |letter| ('0'..='9').cycle().nth(('\0'..=letter).rev().take_while(is_digit).count().checked_sub(1)?);
    text.chars().map(|letter| ascii(letter).unwrap_or(letter)).collect()
}

/// A name to look up. It stays as it was typed if it can, because an old player may be called exactly that. Wide letters take three bytes
/// each, so a name may fit only in its normal form.
pub fn parse(text: &str) -> Result<PlayerName, NameError> {
    PlayerName::new(text).or_else(|error| PlayerName::new(&normalize(text)).map_err(|_| error))
}

/// The keys that yield `letter`. The page has the same table, in `typed-name.ts`; `typed-names.json` tests both.
fn replacement(letter: char) -> Option<&'static str> {
    Some(match letter {
        // Smart punctuation, and the accent that European keyboards offer for an apostrophe.
        '‘' | '’' | '‚' | '´' => "'",
        '“' | '”' | '„' | '«' | '»' => "\"",
        '\u{2010}'..='\u{2013}' | '\u{2212}' => "-",
        '—' => "--",
        '…' => "...",
        // Japanese and Chinese input methods.
        '〜' => "~",
        '。' => ".",
        '、' => ",",
        '「' => "[",
        '」' => "]",
        // Invisible: the direction marks of right-to-left keyboards, and the choice among the shapes of a kanji.
        '\u{200e}' | '\u{200f}' | '\u{61c}' => "",
        _ if CodePointSetData::new::<VariationSelector>().contains(letter) => "",
        _ if CodePointMapData::<GeneralCategory>::new().get(letter) == GeneralCategory::SpaceSeparator => " ",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::validate;
    use precis_profiles::precis_core::{DerivedPropertyValue, IdentifierClass, StringClass};

    #[test]
    fn typed_names_become_valid_ones() {
        for (typed, name) in [
            ("O’Brien", "O'Brien"),
            ("„Sid“ – Jr…", "\"Sid\" - Jr..."),
            ("x—x", "x--x"),
            (" Anna \u{a0} Lee\u{202f}", "Anna Lee"),
            ("山田\u{3000}太郎", "山田 太郎"),
            ("ﾏﾝﾓｽ･ｼﾞｮｰ", "マンモス・ジョー"),
            ("｢ねこ〜｣。", "[ねこ~]."),
            ("葛\u{e0100}城", "葛城"),
            ("\u{200f}علي", "علي"),
            ("ليلى.٤٨٢١", "ليلى.4821"),
            ("شیرین٫۹۰۵۷", "شیرین.9057"),
            ("علي٧", "علي٧"),
        ] {
            assert_eq!(validate(typed).map(|name| name.to_string()), Ok(name.to_owned()));
            assert_eq!(normalize(name), name);
        }
    }

    #[test]
    fn no_letter_of_a_valid_name_is_replaced() {
        let class = IdentifierClass::default();
        for letter in ('!'..=char::MAX).filter(|letter| replacement(*letter).is_some()) {
            // Variation selectors that are newer than the library's tables are ignorable, and so were never valid.
            let value = class.get_value_from_char(letter);
            let never_valid = [DerivedPropertyValue::Disallowed, DerivedPropertyValue::SpecClassDis];
            assert!(never_valid.contains(&value) || replacement(letter) == Some(""), "{letter:?} is {value:?}");
        }
    }

    #[test]
    fn a_lookup_keeps_the_spelling_unless_it_is_too_long() {
        assert_eq!(parse("O’Brien"), PlayerName::new("O’Brien"));
        assert_eq!(parse(&"ｗ".repeat(32)), PlayerName::new(&"w".repeat(32)));
        assert!(matches!(parse(&"ｗ".repeat(33)), Err(NameError::TooLong { bytes: 99, .. })));
    }
}
