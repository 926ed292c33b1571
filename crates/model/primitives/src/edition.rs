//! Successive editions of a configuration, such as the rule book or the placement policies.

/// A configuration that restricts which editions may replace it.
pub trait Edition: Clone + PartialEq {
    /// Why an edition may not replace this one.
    type Error;

    /// Checks that `next` may replace this edition.
    fn check_successor(&self, next: &Self) -> Result<(), Self::Error>;

    /// The feature level that a program must read to decode this edition.
    fn since(&self) -> crate::FeatureLevel {
        crate::FeatureLevel::FIRST
    }
}

/// A value that two editions do not share.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// What it is about, such as `crops.lichen.yields`.
    pub what: String,
    /// The value before; `None` if there was none.
    pub before: Option<String>,
    /// The value afterwards; `None` if there is none.
    pub after: Option<String>,
}
