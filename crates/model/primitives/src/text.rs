//! Decodes hand-edited text files: byte-order marks, UTF-16 and non-breaking spaces.

/// Why a file is not text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotText {
    /// The file is in some other encoding.
    #[error("line {line} is neither UTF-8 nor UTF-16: save the file as UTF-8")]
    Encoding {
        /// The first line that is not UTF-8.
        line: usize,
    },
    /// The file is UTF-16, with half a character in it.
    #[error("it begins like UTF-16, and is not: save the file as UTF-8")]
    Utf16,
}

/// The text of a file that is written in TOML. Outside quotes, a non-breaking space becomes an ordinary one.
pub fn decode(bytes: Vec<u8>) -> Result<String, NotText> {
    let utf16 = |from: fn([u8; 2]) -> u16| {
        let (units, rest) = bytes[2..].as_chunks::<2>();
        let text: Result<String, _> = char::decode_utf16(units.iter().copied().map(from)).collect();
        text.ok().filter(|_| rest.is_empty()).ok_or(NotText::Utf16)
    };
    let text = match bytes[..] {
        [0xff, 0xfe, ..] => utf16(u16::from_le_bytes)?,
        [0xfe, 0xff, ..] => utf16(u16::from_be_bytes)?,
        _ => String::from_utf8(bytes).map_err(|error| {
            let good = &error.as_bytes()[..error.utf8_error().valid_up_to()];
            NotText::Encoding { line: good.split(|byte| *byte == b'\n').count() }
        })?,
    };
    let text = text.strip_prefix('\u{feff}').map(str::to_owned).unwrap_or(text);
    Ok(if text.contains('\u{a0}') { with_plain_spaces(&text) } else { text })
}

fn with_plain_spaces(text: &str) -> String {
    let (mut quote, mut escaped) = (None, false);
    let plain = |letter: char| {
        let begins_or_ends = (letter == '"' || letter == '\'') && !escaped && quote.is_none_or(|open| open == letter);
        escaped = quote == Some('"') && letter == '\\' && !escaped;
        if letter == '\n' {
            quote = None;
        } else if begins_or_ends {
            quote = if quote.is_none() { Some(letter) } else { None };
        }
        if letter == '\u{a0}' && quote.is_none() { ' ' } else { letter }
    };
    text.chars().map(plain).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_read_however_it_was_saved() {
        let text = "name = \"Wörld\"\n";
        let utf16 = |to: fn(u16) -> [u8; 2]| -> Vec<u8> {
            "\u{feff}".encode_utf16().chain(text.encode_utf16()).flat_map(to).collect()
        };
        let marked = ["\u{feff}", text].concat().into_bytes();
        for bytes in [text.into(), marked, utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)] {
            assert_eq!(decode(bytes).as_deref(), Ok(text));
        }
        assert_eq!(decode(b"a = 1\nname = \"W\xf6rld\"\n".to_vec()), Err(NotText::Encoding { line: 2 }));
        assert_eq!(decode(vec![0xff, 0xfe, 65]), Err(NotText::Utf16));
        assert_eq!(decode(vec![]), Ok(String::new()));
    }

    #[test]
    fn spaces_that_do_not_break_are_spaces_but_in_quotes() {
        let (nb, plain) =
            ("a\u{a0}= \"x\\\"\u{a0}y\"\u{a0}# it's\nb\u{a0}= 'z\u{a0}'", "a = \"x\\\"\u{a0}y\" # it's\nb = 'z\u{a0}'");
        assert_eq!(decode(nb.into()).as_deref(), Ok(plain));
    }
}
