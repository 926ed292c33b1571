//! A spelling of any name that passes unchanged through proxies and URL parsers, which decode `%2F`, merge slashes and resolve `..`.
//!
//! It is `~` and the UTF-8 in hexadecimal, padded with zeros on the right. That makes it longer than any name, so it is never one itself.

use world::name::MAX_NAME;

/// The text that `form` stands for; `None` if it is not in this form.
pub fn from_hex_form(form: &str) -> Option<String> {
    let (pairs, []) = form.strip_prefix('~').filter(|digits| digits.len() >= MAX_NAME)?.as_bytes().as_chunks() else {
        return None;
    };

    let digit = |sign: u8| char::from(sign).to_digit(16);
    let bytes = pairs.iter().map(|&[high, low]| u8::try_from(digit(high)? * 16 + digit(low)?).ok());
    let padded = String::from_utf8(bytes.collect::<Option<_>>()?).ok()?;
    Some(padded.trim_end_matches('\0').to_owned()).filter(|text| !text.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_text_that_is_too_long_for_a_name_is_decoded() {
        let padded = |digits: &str, width: usize| from_hex_form(&format!("~{digits:0<width$}"));
        assert_eq!(padded("d18F2f70", 32).as_deref(), Some("я/p"));
        assert_eq!(padded(&"2e".repeat(40), 32), Some(".".repeat(40)));

        for (digits, width) in [("2f", 30), ("2f", 33), ("+f", 32), ("ff", 32), ("", 32), ("aя", 33)] {
            assert_eq!(padded(digits, width), None, "{digits} in {width}");
        }
    }
}
