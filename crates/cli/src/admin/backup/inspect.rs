//! `icefarm admin backup list`, `verify` and `prune`. They need no cluster.

use super::keys::KeyArgs;
use super::present::{self, audit_json, audit_text, point_json};
use super::scratch;
use crate::args::Globals;
use crate::cluster::init::now;
use crate::output::text::moment;
use crate::output::{Failure, stdout, text};
use archive::{Catalog, Generation, Point, Pruned};
use archive_io::Target;
use serde_json::{Value, json};
use std::path::Path;
use std::time::Duration;
use world::Millis;

/// Two clocks that differ by more than this are worth a warning.
const MAX_CLOCK_LEAD_MS: u64 = 10_000;

pub async fn list(globals: &Globals, target: &Target, keys: &KeyArgs) -> Result<(), Failure> {
    let store = keys.open(target)?;
    let failed = |error| present::failure(target, &error);
    let catalog = Catalog::read(&*store).await.map_err(failed)?;
    let age_ms = catalog.last_point().map(|point| now().0.saturating_sub(point.began.0));
    let json = json!({
        "outcome": "ok",
        "cluster": catalog.source.cluster.to_string(),
        "age_ms": age_ms,
        "earlier_keys": catalog.locked.as_ref().map(|file| &file.keys),
        "generations": catalog.generations.iter().map(generation_json).collect::<Vec<_>>(),
    });
    let time = |point: &Option<Point>| point.as_ref().map_or_else(|| "-".to_owned(), |point| moment(point.ended));
    let row = |it: &Generation| {
        vec![
            time(&it.first),
            time(&it.last),
            text::bytes(it.base_bytes),
            text::bytes(it.uploaded_bytes),
            text::bytes(it.log_bytes),
        ]
    };
    let heading = ["first point", "last point", "base", "uploaded", "log"].map(str::to_owned).to_vec();
    let table = text::table(&std::iter::once(heading).chain(catalog.generations.iter().map(row)).collect::<Vec<_>>());
    let age = age_ms.map_or_else(
        || "it has no complete restore point".to_owned(),
        |ms| format!("its last restore point is {} old", text::duration(ms)),
    );
    let partial = catalog.last_round().filter(|point| !point.silent.is_empty());
    let partial = partial.map(|point| format!("\nthe points after that, until {}, are partial\n", moment(point.ended)));
    let text =
        format!("{target} holds cluster {}; {age}\n\n{table}{}", catalog.source.cluster, partial.unwrap_or_default());
    present::result(globals, &json, &text)?;

    if let Some(file) = &catalog.locked {
        stdout::note(format!("the earlier points are not listed: {file}, which needs a further --key-file"));
    }
    if let Some(lead) =
        catalog.last_point().map(|last| last.ended.0.saturating_sub(now().0)).filter(|ms| *ms > MAX_CLOCK_LEAD_MS)
    {
        stdout::note(format!("the last point is dated {} ahead of this machine's clock", text::duration(lead)));
    }
    catalog.check_end(&*store).await.map_err(failed)?;
    catalog.check_last_point(&*store).await.map_err(failed)
}

fn generation_json(generation: &Generation) -> Value {
    let [first, last, partial] =
        [&generation.first, &generation.last, &generation.partial].map(|point| point.as_ref().map(point_json));
    let Generation { base_bytes, uploaded_bytes, log_bytes, .. } = generation;
    json!({ "first": first, "last": last, "partial": partial, "base_bytes": base_bytes, "uploaded_bytes": uploaded_bytes, "log_bytes": log_bytes })
}

pub async fn verify(
    globals: &Globals,
    target: &Target,
    keys: &KeyArgs,
    at: Option<Millis>,
    dir: Option<&Path>,
) -> Result<(), Failure> {
    let store = keys.open(target)?;
    let failed = |error| present::failure(target, &error);
    let catalog = Catalog::read(&*store).await.map_err(failed)?;
    let (point, mut world) = (catalog.find(&*store, at).await.map_err(failed)?, scratch::world(dir)?);
    present::note_doubts(&catalog, &point, at);
    archive::restore(&*store, &point, &mut world).await.map_err(failed)?;
    let audit = archive::audit(&mut world).map_err(failed)?;
    let text = format!("the point {} restores: {}; owners and acorns add up", moment(point.ended), audit_text(&audit));
    present::step(
        globals,
        &json!({ "outcome": "audited", "point": point_json(&point), "world": audit_json(&audit) }),
        &text,
    );
    let files = archive::check_files(&*store, &catalog).await.map_err(|error| match error {
        archive::Error::Damaged { .. } => failed(error).hint("that point does not need the file; `icefarm admin backup prune` drops the oldest points if their base is missing, and others after --keep"),
        _ => failed(error),
    })?;
    let json =
        json!({ "outcome": "verified", "files": files, "point": point_json(&point), "world": audit_json(&audit) });
    present::result(globals, &json, &format!("{target} is intact: {} checked\n", text::count(files, "file")))
}

pub async fn prune(globals: &Globals, target: &Target, keys: &KeyArgs, keep: Duration) -> Result<(), Failure> {
    let pruned = archive::prune(&*keys.open(target)?, now(), keep).await;
    let Pruned { generations, files, earliest } = pruned.map_err(|error| present::failure(target, &error))?;
    let earliest = earliest.map(moment);
    let json = json!({ "outcome": "pruned", "generations": generations, "files": files, "earliest": earliest });
    let reach = earliest.map(|earliest| format!("; the earliest restore point is {earliest}")).unwrap_or_default();
    present::result(globals, &json, &format!("deleted {}{reach}\n", text::count(files as u64, "file")))
}
