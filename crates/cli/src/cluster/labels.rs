//! Checks the regions and zones that an operator types.

use crate::output::{Failure, stdout};
use placement::labels::{LabelProblem, problems};

/// A region and a zone.
type Place<'a> = (&'a str, &'a str);

/// Refuses a second spelling among the `new` places. An invalid name is only reported, because earlier releases accept it.
pub fn check<'a>(known: &[Place<'a>], new: impl IntoIterator<Item = Place<'a>>) -> Result<(), Failure> {
    let before = problems(known.iter().copied());
    for problem in problems(known.iter().copied().chain(new)).difference(&before) {
        match problem {
            LabelProblem::Lookalike { kind, known, .. } => {
                return Err(Failure::usage(problem).hint(format!("write {known:?}, or give that {kind} another name")));
            }
            LabelProblem::InvalidRegion(_) | LabelProblem::InvalidZone(_) => stdout::note(problem),
        }
    }
    Ok(())
}
