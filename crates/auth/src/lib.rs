//! Client authentication: signed tokens that name a client's [`Subject`], and recovery codes with which a player obtains a new token.

mod recovery;
mod token;

pub use token::{
    FormerCluster, SignedToken, Subject, Token, TokenError, TokenKey, TokenKeyError, TokenKeys, TokenPublic,
    TokenTextError, Verified,
};
