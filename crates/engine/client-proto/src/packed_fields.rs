//! The fields of an answer, unpacked lazily. A view of a thousand fields costs only its bytes for a caller that forwards or counts it.

use wire::Rows;
use world::FieldView;

/// The fields in an answer, by packed id. That all of them can be read was checked when they arrived.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PackedFields {
    /// The fields of each shard that has any.
    parts: Vec<Rows>,
}

impl PackedFields {
    pub(crate) fn of(parts: Vec<Rows>) -> Self {
        Self { parts: parts.into_iter().filter(|rows| !rows.is_empty()).collect() }
    }

    /// The number of fields. (While a field moves from one shard to another, both may show it; then it counts twice.)
    pub fn len(&self) -> usize {
        self.parts.iter().map(Rows::len).sum()
    }

    /// Whether there are no fields.
    pub fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    /// Whether any field may have changed owners since `before`. If `claimed`, a field that only one of the two has counts too, unless it
    /// was claimed for the first time.
    pub(crate) fn has_changed_hands(&self, before: &Self, claimed: bool) -> bool {
        let (mut now, mut then) = (self.unpack().into_iter().peekable(), before.unpack().into_iter().peekable());
        loop {
            match (now.peek(), then.peek()) {
                (None, None) => return false,
                (Some(one), Some(other)) if one.field == other.field => {
                    if one.owner != other.owner {
                        return true;
                    }
                    now.next();
                    then.next();
                }
                (Some(one), other) if other.is_none_or(|other| one.field < other.field) => {
                    // Version 1 is the first claim, which no trade can have caused.
                    if claimed && one.version > 1 {
                        return true;
                    }
                    now.next();
                }
                _ if claimed => return true,
                _ => _ = then.next(),
            }
        }
    }

    /// Unpacks all fields, in the same order whatever order the shards answered in. If two shards show the same field,
    /// the newer version counts.
    pub fn unpack(&self) -> Vec<FieldView> {
        let mut fields = Vec::with_capacity(self.len());
        fields.extend(self.parts.iter().flat_map(Rows::unpack).flatten());
        if self.parts.len() > 1 {
            fields.sort_by(|a, b| a.field.cmp(&b.field).then(b.version.cmp(&a.version)));
            fields.dedup_by_key(|field| field.field);
        }
        fields
    }
}

impl FromIterator<FieldView> for PackedFields {
    fn from_iter<I: IntoIterator<Item = FieldView>>(fields: I) -> Self {
        Self::of(vec![fields.into_iter().collect()])
    }
}
