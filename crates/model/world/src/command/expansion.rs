//! Expands the declarations of the commands into types and methods.

/// The verbs come before `---`, and the other commands after it.
///
/// A verb's row is `Verb { arguments } => Deed, word, since`, and perhaps the argument that is its `price`. Each argument has the name of a
/// member of [`Arguments`](super::Arguments), and `=> LEVEL` follows an optional one that a later feature level has added. The deed has the
/// name of an [`EventKind`](crate::EventKind).
///
/// Any other row names its payload, and has an expression for each column.
macro_rules! commands {
    (
        $(
            #[doc = $about:literal]
            $verb:ident { $($(#[$attribute:meta])* $argument:ident: $type:ty $(=> $later:ident)?,)* }
                => $deed:ident $(($amount:ty))?, word: $word:literal, since: $since:ident $(, price: $price:ident)?;
        )*
        ---
        $(
            #[doc = $doc:literal]
            $name:ident $(($payload:ident: $payload_type:ty))? {
                words: { $($case:pat => $case_word:literal, guardable: $guardable:literal;)+ }
                start: $start:expr, since: $level:expr, sender: $sender:expr, change: $change:expr, bytes: $bytes:expr,
                defect: $defect:expr,
            }
        )*
    ) => {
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
            $($(#[doc = $doc] $name(Box<$payload_type>),)?)*
        }

        /// A [`Command`] for the server's own crates, whose matches must be exhaustive.
        #[derive(Clone, Copy, Debug)]
        pub enum CommandKind<'a> {
            /// A command about this field.
            Verb(Verb, $crate::FieldId),
            $(#[doc = $doc] $name $((&'a $payload_type))?,)*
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
                    $(Self::$verb => Command::$verb { field, $($argument: super::expansion::Parameter::bind(arguments.$argument)?),* },)*
                })
            }
        }

        impl Command {
            /// The words of the commands other than verbs, each with whether a guard may name it.
            pub(super) const OTHER_WORDS: &[(&str, bool)] = &[$($(($case_word, $guardable),)+)*];

            /// Which command this is.
            #[doc(hidden)]
            #[inline]
            pub fn kind(&self) -> CommandKind<'_> {
                match self {
                    $(Self::$verb { field, .. } => CommandKind::Verb(Verb::$verb, *field),)*
                    $(Self::$name $(($payload))? => CommandKind::$name $(($payload))?,)*
                }
            }

            /// The word for the command in guards and metrics.
            pub fn word(&self) -> &'static str {
                match self {
                    $(Self::$verb { .. } => $word,)*
                    $(Self::$name $(($payload))? => match ($(&**$payload)?) { $($case => $case_word,)+ },)*
                }
            }

            #[inline]
            pub(super) fn start(&self) -> Start<'_> {
                match self {
                    $(Self::$verb { field, .. })|* => match self.funds() {
                        Some(_) => Start::Wallet(&[Activity]),
                        None => Start::Chunk(field.chunk()),
                    },
                    $(Self::$name $(($payload))? => { $(_ = $payload;)? $start })*
                }
            }

            /// The feature level that the command came with.
            pub fn since(&self) -> FeatureLevel {
                match self {
                    $($($(Self::$verb { $argument: Some(_), .. } => FeatureLevel::$later,)?)*)*
                    $(Self::$verb { .. } => FeatureLevel::$since,)*
                    $(Self::$name $(($payload))? => { $(_ = $payload;)? $level })*
                }
            }

            /// Who may send the command.
            #[doc(hidden)]
            #[inline]
            pub fn sender(&self) -> Sender {
                match self {
                    $(Self::$verb { .. })|* => self.funds().map_or(Sender::Player, |_| Sender::RegisteredPlayer),
                    $(Self::$name { .. } => $sender,)*
                }
            }

            /// The change that the command carries.
            #[inline]
            pub fn change(&self) -> Option<&Change> {
                match self {
                    $(Self::$verb { .. })|* => None,
                    $(Self::$name $(($payload))? => { $(_ = $payload;)? $change })*
                }
            }

            /// The size of the JSON values in the command. Everything else in it is small.
            #[doc(hidden)]
            #[inline]
            pub fn payload_bytes(&self) -> usize {
                match self {
                    $(Self::$verb { .. })|* => 0,
                    $(Self::$name $(($payload))? => { $(_ = $payload;)? $bytes })*
                }
            }

            /// Why the command must not enter a log, whatever the state is.
            pub fn defect(&self) -> Option<String> {
                match self {
                    $(Self::$verb { .. })|* => None,
                    $(Self::$name $(($payload))? => { $(_ = $payload;)? $defect })*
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

        /// The pattern of the commands that are not verbs.
        macro_rules! other_commands {
            () => { $($crate::Command::$name { .. })|* };
        }
        pub(crate) use other_commands;

        impl Deed {
            /// The verb that was carried out.
            pub fn verb(self) -> Verb {
                match self { $(Self::$deed { .. } => Verb::$verb),* }
            }
        }
    };
}
pub(super) use commands;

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
