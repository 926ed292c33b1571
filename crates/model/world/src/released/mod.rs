//! How earlier releases encode and export what the model says directly. Only modules called `released` may name these types.

mod commands;
mod holder;
mod rejections;

pub use commands::{CommandVariants, Purchase};
pub use holder::Holder;
