//! Expands the table of verbs into types.

/// A row is `Verb { arguments } => Deed, word, since`, and perhaps the argument that is its `price`. Each argument has the name of a
/// member of [`Arguments`](super::Arguments), and the deed has the name of an [`EventKind`](crate::EventKind).
macro_rules! verbs {
    ($(
        #[doc = $about:literal]
        $verb:ident { $($(#[$attribute:meta])* $argument:ident: $type:ty,)* } => $deed:ident $(($amount:ty))?,
        word: $word:literal, since: $since:ident $(, price: $price:ident)?;
    )*) => {
        /// A command about a field, without its arguments.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[non_exhaustive]
        pub enum Verb {
            $(#[doc = $about] $verb,)*
        }

        /// One player's command. The player's name travels beside the command, never inside it.
        #[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
        #[serde(remote = "Self")]
        #[non_exhaustive]
        pub enum Command {
            /// Enter the world, and get a wallet with the rule book's grant. A repeat changes nothing.
            Register,
            $(#[doc = $about] $verb {
                /// Which field.
                field: $crate::FieldId,
                $($(#[$attribute])* $argument: $type,)*
            },)*
            /// Offer, accept or decline a trade.
            Trade(Box<$crate::Bargain>),
            /// Write the player's own documents, or those of the player's field.
            Edit(Box<$crate::Change>),
            /// Carry out what the game server has answered to the player's call. Only a gateway sends it.
            Call(Box<$crate::CallAnswer>),
            /// Append a line to a channel.
            Post(Box<$crate::channel::Post>),
            /// Ask support to look at a line.
            ReportLine(Box<$crate::channel::LineId>),
        }

        /// What a command about a field has done, with the acorns that it has earned or cost.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
        #[non_exhaustive]
        pub enum Deed {
            $(#[doc = concat!("The deed of `", $word, "`.")] $deed $(($amount))?,)*
        }

        impl Verb {
            /// All verbs.
            pub const ALL: &[Self] = &[$(Self::$verb),*];

            /// The word that players type and clients send.
            pub fn word(self) -> &'static str {
                match self { $(Self::$verb => $word),* }
            }

            /// What the verb does, described for people, without a full stop.
            pub fn about(self) -> &'static str {
                match self { $(Self::$verb => $about),* }.trim_ascii()
            }

            /// The feature level that introduced the verb.
            pub fn since(self) -> $crate::FeatureLevel {
                match self { $(Self::$verb => $crate::FeatureLevel::$since),* }
            }

            /// The kind of its event in the feed.
            pub fn event(self) -> $crate::EventKind {
                match self { $(Self::$verb => $crate::EventKind::$deed),* }
            }

            /// The names of its arguments, the main one first.
            pub fn arguments(self) -> &'static [&'static str] {
                match self { $(Self::$verb => &[$(stringify!($argument)),*]),* }
            }

            /// The command with those of `arguments` that the verb takes; `None` if a required one is missing.
            #[doc(hidden)]
            pub fn command(self, field: $crate::FieldId, arguments: &super::Arguments) -> Option<Command> {
                Some(match self {
                    $(Self::$verb => Command::$verb { field, $($argument: super::table::Parameter::bind(arguments.$argument)?),* },)*
                })
            }
        }

        impl Command {
            /// The verb of a command about a field.
            #[inline]
            pub fn verb(&self) -> Option<Verb> {
                match self {
                    $(Self::$verb { .. } => Some(Verb::$verb),)*
                    Self::Register | Self::Trade(_) | Self::Edit(_) | Self::Call(_) | Self::Post(_) | Self::ReportLine(_) => None,
                }
            }

            /// The field of a command about a field.
            #[inline]
            pub fn field(&self) -> Option<$crate::FieldId> {
                match *self {
                    $(Self::$verb { field, .. })|* => Some(field),
                    Self::Register | Self::Trade(_) | Self::Edit(_) | Self::Call(_) | Self::Post(_) | Self::ReportLine(_) => None,
                }
            }

            /// The most that the player agrees to pay for a command about a field; `None` if it is free.
            #[inline]
            pub fn funds(&self) -> Option<$crate::Acorns> {
                match *self {
                    $($(Self::$verb { $price, .. } => $price.into(),)?)*
                    _ => None,
                }
            }
        }

        impl Deed {
            /// The verb that was carried out.
            pub fn verb(self) -> Verb {
                match self { $(Self::$deed { .. } => Verb::$verb),* }
            }
        }
    };
}
pub(super) use verbs;

/// The type of an argument in the table: `T` if it is required, and `Option<T>` if not.
pub(super) trait Parameter<T>: Sized {
    fn bind(given: Option<T>) -> Option<Self>;
}

impl<T> Parameter<T> for T {
    fn bind(given: Option<T>) -> Option<Self> {
        given
    }
}

impl<T> Parameter<T> for Option<T> {
    fn bind(given: Option<T>) -> Option<Self> {
        Some(given)
    }
}
