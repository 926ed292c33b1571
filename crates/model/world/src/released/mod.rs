//! How feature levels 1 to 3 encode what the model says directly. Only modules called `released` may name these types.

mod commands;
mod rejections;

pub use commands::{CommandVariants, Purchase};
