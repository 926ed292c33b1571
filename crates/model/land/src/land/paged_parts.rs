//! Derives the paging of tables, and the list of [lifecycles](super::lifecycle), from the list of parts.

/// Like [`primitives::parts!`]. A [paged](crate::parts::paged_table::Paged) part is followed by `=>` and its variant of
/// [`LazyPage`](crate::LazyPage), whose fields are the key of a row. Loading, eviction, accounting and restores follow from that.
///
/// No table can be left out: its row must name a variant, and the matches here are exhaustive.
macro_rules! paged_parts {
    (
        $(#[$attribute:meta])*
        pub struct $name:ident { $(
            $field:ident: $type:ty $(=> $variant:ident($($key:ident),+))?
                { deletion: $deletion:expr, export: $export:expr, restore: $restore:expr }
        )+ }
    ) => {
        primitives::parts! {
            $(#[$attribute])*
            pub struct $name: Part<PageKey> { $($field: $type,)+ }
        }
        const LIFECYCLES: &[Lifecycle] = &[$(Lifecycle { deletion: $deletion, export: &$export, restore: $restore }),+];
        paged_parts!(@tables $name $($($field: $type => $variant($($key),+),)?)+);
    };

    (@row_of $value:ident, $variant:ident(player)) => { Some(LazyPage::$variant($value)) };
    (@row_of $value:ident, $variant:ident $other_key:tt) => { None };

    (@key $key:ident) => { $key };
    (@key $($key:ident),+) => { ($($key),+) };

    (@tables $name:ident $($field:ident: $type:ty => $variant:ident($($key:ident),+),)+) => {
        impl $name {
            #[inline]
            fn lacks_row(&self, page: LazyPage) -> bool {
                match page {
                    $(LazyPage::$variant($($key),+) => self.$field.rows().lacks(&($($key),+)),)+
                    LazyPage::Chunk(_) | LazyPage::Journal(_) => unreachable!("not a row"),
                }
            }

            fn load_row(&mut self, wanted: LazyPage, page: Option<&[u8]>) -> Result<(), PageError> {
                match wanted {
                    $(LazyPage::$variant($($key),+) => self.$field.rows_mut().load(($($key),+), page),)+
                    LazyPage::Chunk(_) | LazyPage::Journal(_) => unreachable!("not a row"),
                }
            }

            /// Frees the `share` of each table's loaded bytes. Returns the number of evicted rows.
            fn evict_rows(&mut self, share: impl Fn(usize) -> usize, level: FeatureLevel) -> usize {
                let mut evicted = 0;
                $(
                    let rows = self.$field.rows_mut();
                    evicted += rows.evict_cold(share(rows.loaded_bytes(level)), level);
                )+
                evicted
            }

            fn row_bytes(&self, level: FeatureLevel) -> usize {
                0 $(+ self.$field.rows().loaded_bytes(level))+
            }

            fn loaded_rows(&self) -> usize {
                0 $(+ self.$field.rows().loaded())+
            }

            /// The player's row in each table whose key is `(player)`.
            fn rows_of(player: world::PlayerName) -> impl Iterator<Item = LazyPage> {
                [$(paged_parts!(@row_of player, $variant($($key),+))),+].into_iter().flatten()
            }

            /// The row with this key, if a paged table has such keys.
            fn lazy_row(key: PageKey) -> Option<LazyPage> {
                $(if let Some(paged_parts!(@key $($key),+)) = <$type as Paged>::Row::key_of(key) {
                    return Some(LazyPage::$variant($($key),+));
                })+
                None
            }

            /// See [`PagedRow::SUMMARY_BYTES`]; `None` if no paged table has this tag.
            fn summary_bytes(tag: u8) -> Option<usize> {
                $(if tag == <$type as Paged>::Row::TAG {
                    return Some(<$type as Paged>::Row::SUMMARY_BYTES);
                })+
                None
            }

            /// See [`PagedRow::needed_len`]; `None` if no paged table has this tag.
            fn needed_of_row(tag: u8, page: &[u8]) -> Option<usize> {
                $(if tag == <$type as Paged>::Row::TAG {
                    return Some(<$type as Paged>::Row::needed_len(page));
                })+
                None
            }
        }
    };
}
pub(super) use paged_parts;
