//! Adapters for the programs of earlier releases. Only modules called `released` may name these types.

mod answers;
mod writes;

pub use writes::{ItemVariants, RequestBodyVariants};
