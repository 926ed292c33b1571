//! Message diagrams. Each node has a lifeline, time runs downwards, and each step is a row.
//!
//! | module | job |
//! |---|---|
//! | `svg` | a diagram as SVG |
//! | `terminal` | a diagram as text |

mod svg;
mod terminal;

pub use svg::svg;
pub use terminal::text;
