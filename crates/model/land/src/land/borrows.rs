//! Which parts each group of operations may read and change. The borrow checker holds them to this table: a post cannot reach a wallet.
//!
//! A group's queries are methods of its `Ref`, and its writes of its `Mut`. Only what spans several groups is a method of [`Land`].

use super::notices::Notices;
use super::{
    Activities, Bindings, Channels, Chunks, Environment, EstateIndex, EstateReports, Inbox, Journal, Land, Ledger,
    Ownership, PlayerDocuments, Profiles, RequestKeys, SharedDocuments, Tenures, Timers,
};

/// A row names a group's two types, each with the method of [`Land`] that borrows it, and then the group's parts.
macro_rules! borrows {
    ($(
        #[doc = $doc:literal]
        $view:ident() -> $shared:ident, $handler:ident() -> $exclusive:ident $(with $notices:ident)?:
            changes { $($changed:ident: $changed_type:ty),+ } reads { $($read:ident: $read_type:ty),* };
    )+) => {$(
        #[doc = $doc]
        #[derive(Clone, Copy)]
        #[expect(missing_docs, reason = "the module `parts` describes them")]
        pub struct $shared<'a> {
            pub env: &'a Environment,
            $(pub $changed: &'a $changed_type,)+
            $(pub $read: &'a $read_type,)*
        }

        #[doc = concat!("Changes the parts of [`", stringify!($shared), "`].")]
        pub struct $exclusive<'a> {
            pub(super) env: &'a Environment,
            $(pub(super) $notices: &'a mut Notices,)?
            $(pub(super) $changed: &'a mut $changed_type,)+
            $(pub(super) $read: &'a $read_type,)*
        }

        impl $exclusive<'_> {
            /// Reborrows the parts for a query.
            #[inline]
            pub fn view(&self) -> $shared<'_> {
                $shared { env: self.env, $($changed: self.$changed,)+ $($read: self.$read,)* }
            }
        }

        impl Land {
            #[doc = $doc]
            #[inline]
            pub fn $view(&self) -> $shared<'_> {
                $shared { env: &self.env, $($changed: &self.parts.$changed,)+ $($read: &self.parts.$read,)* }
            }

            #[doc = concat!("Like [`Land::", stringify!($view), "`], for writes.")]
            #[inline]
            pub fn $handler(&mut self) -> $exclusive<'_> {
                let Self { env, parts, $($notices,)? .. } = self;
                $exclusive { env, $($notices,)? $($changed: &mut parts.$changed,)+ $($read: &parts.$read,)* }
            }
        }
    )+};
}

borrows! {
    /// Wallets, the payments into them, logins and progress.
    accounts() -> AccountsRef, accounts_mut() -> AccountsMut with notices:
        changes { ledger: Ledger, profiles: Profiles } reads {};

    /// The errands that players send, and their offers and trades.
    activities() -> ActivitiesRef, activities_mut() -> ActivitiesMut with notices:
        changes { activities: Activities, ledger: Ledger, profiles: Profiles } reads { chunks: Chunks };

    /// Fields, their owners and their cheers. The chunks concerned must be in memory.
    fields() -> FieldsRef, fields_mut() -> FieldsMut with notices:
        changes { chunks: Chunks, ownership: Ownership, tenures: Tenures, estate_reports: EstateReports, ledger: Ledger }
        reads { inbox: Inbox, journal: Journal };

    /// The documents on fields, players and keys. The pages concerned must be in memory.
    documents() -> DocumentsRef, documents_mut() -> DocumentsMut with notices:
        changes { chunks: Chunks, documents: PlayerDocuments, shared_documents: SharedDocuments } reads {};

    /// The players' timers. The rows concerned must be in memory.
    timers() -> TimersRef, timers_mut() -> TimersMut:
        changes { timers: Timers } reads { activities: Activities };

    /// The lines of channels. The [pages](Land::pages_for) concerned must be in memory.
    channels() -> ChannelsRef, channels_mut() -> ChannelsMut with notices:
        changes { channels: Channels }
        reads { chunks: Chunks, ownership: Ownership, shared_documents: SharedDocuments, ledger: Ledger, profiles: Profiles, journal: Journal };

    /// Both ends of the estate index.
    estates() -> EstatesRef, estates_mut() -> EstatesMut:
        changes { estate_reports: EstateReports, estate_index: EstateIndex }
        reads { chunks: Chunks, ownership: Ownership, profiles: Profiles };

    /// Whom names, external identities and idempotency keys belong to.
    bindings() -> BindingsRef, bindings_mut() -> BindingsMut:
        changes { bindings: Bindings, request_keys: RequestKeys } reads {};

    /// The record of audited actions.
    journal() -> JournalRef, journal_mut() -> JournalMut:
        changes { journal: Journal } reads {};
}

impl<'a> ActivitiesRef<'a> {
    pub(super) fn accounts(self) -> AccountsRef<'a> {
        AccountsRef { env: self.env, ledger: self.ledger, profiles: self.profiles }
    }
}

impl ActivitiesMut<'_> {
    pub(super) fn accounts_mut(&mut self) -> AccountsMut<'_> {
        AccountsMut { env: self.env, notices: self.notices, ledger: self.ledger, profiles: self.profiles }
    }
}

impl<'a> ChannelsRef<'a> {
    pub(super) fn accounts(self) -> AccountsRef<'a> {
        AccountsRef { env: self.env, ledger: self.ledger, profiles: self.profiles }
    }
}
