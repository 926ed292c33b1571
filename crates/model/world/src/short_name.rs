//! The names of what a world file declares for a studio's own game.

/// The longest name, in bytes.
pub(crate) const MAX_NAME: usize = 24;

/// Defines a type of name and the error for a text that is none. `$what` is the noun in that error's message.
macro_rules! short_name {
    ($(#[$about:meta])* $name:ident, $error:ident, $what:literal) => {
        $(#[$about])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize)]
        #[serde(into = "String", try_from = "String")]
        pub struct $name([u8; $crate::short_name::MAX_NAME]);

        #[doc = concat!("The text is not a [`", stringify!($name), "`].")]
        #[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
        #[error("{:?} cannot name a {}: write 1 to {} of a-z, 0-9 and -", .0, $what, $crate::short_name::MAX_NAME)]
        pub struct $error(String);

        impl $name {
            /// The name.
            pub fn as_str(&self) -> &str {
                std::str::from_utf8(&self.0).expect("a name is ASCII").trim_end_matches('\0')
            }
        }

        impl std::str::FromStr for $name {
            type Err = $error;

            fn from_str(text: &str) -> Result<Self, $error> {
                $crate::short_name::padded(text).map(Self).map_err($error)
            }
        }

        impl TryFrom<String> for $name {
            type Error = $error;

            fn try_from(text: String) -> Result<Self, $error> {
                text.parse()
            }
        }

        impl From<$name> for String {
            fn from(name: $name) -> Self {
                name.as_str().to_owned()
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(self.as_str())
            }
        }

        impl std::fmt::Debug for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                std::fmt::Debug::fmt(self.as_str(), f)
            }
        }
    };
}
pub(crate) use short_name;

/// The name's bytes, followed by zeros; or as much of an invalid text as an error shows.
pub(crate) fn padded(text: &str) -> Result<[u8; MAX_NAME], String> {
    let is_allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    if !(1..=MAX_NAME).contains(&text.len()) || !text.bytes().all(is_allowed) {
        return Err(text.chars().take(2 * MAX_NAME).collect());
    }

    let mut name = [0; MAX_NAME];
    name[..text.len()].copy_from_slice(text.as_bytes());
    Ok(name)
}
