//! The two orders in which the search visits the global states.

use super::space::{Edge, Global, Space};
use crate::{Outcome, model::NodeSet};
use std::collections::BTreeMap;

#[derive(Debug)]
pub struct Violation {
    pub fault: Outcome,
    pub explanation: String,
    pub liars: NodeSet,
    pub path: Vec<Edge>,
}

/// Dijkstra's algorithm, so the first violation has a shortest path. Also returns the number of states visited.
pub fn shortest_violation(mut space: Space<'_>) -> (usize, Option<Violation>) {
    // Each state reached, with the index of its predecessor and the edge from there.
    let mut reached: Vec<(Global, Option<(usize, Edge)>)> = space.initial().into_iter().map(|it| (it, None)).collect();
    let mut distances: BTreeMap<Global, usize> = reached.iter().map(|&(global, _)| (global, 0)).collect();
    let mut frontier = BTreeMap::from([(0, (0..reached.len()).collect::<Vec<_>>())]);
    let mut visited = 0;
    while let Some((distance, batch)) = frontier.pop_first() {
        for at in batch {
            let global = reached[at].0;
            if distances[&global] < distance {
                continue;
            }
            visited += 1;

            if let Some((fault, explanation)) = space.violation(&global) {
                let edges = std::iter::successors(reached[at].1.as_ref(), |(parent, _)| reached[*parent].1.as_ref());
                let mut path: Vec<Edge> = edges.map(|(_, edge)| edge.clone()).collect();
                path.reverse();
                return (visited, Some(Violation { fault, explanation, liars: global.liars, path }));
            }
            for (next, edge) in space.successors(&global) {
                let (distance, known) = (distance + edge.length(), distances.entry(next).or_insert(usize::MAX));
                if distance < *known {
                    *known = distance;
                    frontier.entry(distance).or_default().push(reached.len());
                    reached.push((next, Some((at, edge))));
                }
            }
        }
    }
    (visited, None)
}

/// Depth-first search for a violation of agreement. Returns the number of states visited if there is none.
///
/// A state is skipped if a visited one differs only in having more messages, since that one can do whatever the skipped
/// one can. Depth-first order tends to reach such states first.
pub fn rule_out_divergence(mut space: Space<'_>) -> Option<usize> {
    let mut stack = space.initial();
    let mut maximal: BTreeMap<Global, Vec<Global>> = BTreeMap::new();
    let mut visited = 0;
    while let Some(global) = stack.pop() {
        let known = maximal.entry(global.without_messages()).or_default();
        if known.iter().any(|other| space.messages_are_subset(&global, other)) {
            continue;
        }
        known.retain(|other| !space.messages_are_subset(other, &global));
        known.push(global);
        visited += 1;
        if space.violation(&global).is_some() {
            return None;
        }
        stack.extend(space.successors(&global).into_iter().map(|(next, _)| next));
    }
    Some(visited)
}
