//! Adapters for the programs of earlier releases. Only modules called `released` may name these types.

mod answers;
mod peers;
mod writes;

pub use writes::{ItemVariants, RequestBodyVariants};
