//! Hands work to the workers, so that the thread which follows the cluster does only what must be done in order.

use host::{Job, Workers};

/// Maps `items` and keeps their order. They are about as much work as this many `bytes` of log. The calling thread runs `also` meanwhile.
pub fn parallel_map<T: Send, R: Send>(
    workers: Option<&dyn Workers>,
    bytes: usize,
    also: Option<Job<'_>>,
    items: Vec<T>,
    map: impl Fn(T) -> R + Sync,
) -> Vec<R> {
    let also = also.unwrap_or_else(|| Box::new(|| ()));
    let Some(workers) = workers.filter(|workers| bytes >= workers.min_bytes()) else {
        also();
        return items.into_iter().map(map).collect();
    };

    let (mut results, map): (Vec<Option<R>>, _) = (items.iter().map(|_| None).collect(), &map);
    let jobs = items
        .into_iter()
        .zip(&mut results)
        .map(|(item, result)| Box::new(move || *result = Some(map(item))) as Job<'_>);
    workers.run_beside(also, jobs.collect());
    results.into_iter().flatten().collect()
}
