//! Uploads a base: one checkpoint per shard, as changes to the previous base.

use crate::chain;
use crate::checkpoints::{CheckpointReader, FIRST_SHARD, head_state, right_neighbour};
use crate::error::Error;
use crate::layers::{LayerWriter, Packs};
use crate::layout::{Layer, PackId, ShardBase, Source, record_path};
use crate::lineage::Lineage;
use crate::nodes::{Nodes, retry};
use crate::packs::{PackReader, PackWriter};
use crate::prefetch::Prefetcher;
use crate::replay::Replay;
use crate::store::Store;
use crate::survey::{ClusterSurvey, tell_all};
use placement::ShardId;
use shard::state::HighestCauses;
use std::collections::BTreeMap;
use std::time::Duration;
use wire::BackupAsk;
use wire::peer::SnapshotPart;
use world::Bucket;

/// How long one shard is retried. It may have been merged, and then the base must start over.
const SHARD_PATIENCE: Duration = Duration::from_secs(3);

/// A base whose packs are durable.
pub(crate) struct UploadedBase {
    pub shards: Vec<ShardBase>,
    pub uploaded_bytes: u64,
    /// The shards' ranges and causes.
    pub skeleton: Replay,
    pub lineage: Lineage,
}

/// Uploads what differs from the base in record `previous`, which is 0 in an empty archive.
pub(crate) async fn upload(
    (nodes, store): (&dyn Nodes, &dyn Store),
    source: Source,
    previous: u64,
    first_pack: PackId,
) -> Result<UploadedBase, Error> {
    let mut lineage = Lineage::default();
    let survey = ClusterSurvey::continuing(nodes, source.world, &mut lineage).await?;
    if let Some(Bucket(bucket)) = survey.first_uncovered() {
        return Err(Error::Unavailable(format!(
            "no replica of the shard with bucket {bucket} answers{}",
            survey.reasons()
        )));
    }
    let previous = shareable_layers(store, previous, first_pack).await?;
    let mut packs = Packs { reader: PackReader::new(store), writer: PackWriter::new(store, first_pack) };
    let uploaded = upload_shards((nodes, source), survey, lineage, previous, &mut packs).await;
    if uploaded.is_err() {
        // Pruning leaves packs that are newer than the last base, so repeated failures would fill the store.
        packs.writer.discard().await;
    }
    uploaded
}

/// The layers of the base in record `number` that a new base may build on: none if it is damaged or has other keys, and otherwise those of
/// the current period.
async fn shareable_layers(
    store: &dyn Store,
    number: u64,
    first_pack: PackId,
) -> Result<BTreeMap<ShardId, Vec<Layer>>, Error> {
    if !store.get(&record_path(number)).await?.is_some_and(|file| store.cipher().is_current(&file)) {
        return Ok(BTreeMap::new());
    }

    let shards = match chain::read_base(store, number).await {
        Err(error) if error.is_damage() => Vec::new(),
        read => read?,
    };
    let is_recent = |base: &ShardBase| base.blocks().all(|block| block.pack.period() == first_pack.period());
    Ok(shards.into_iter().filter(is_recent).map(|base| (base.shard, base.layers)).collect())
}

async fn upload_shards(
    (nodes, source): (&dyn Nodes, Source),
    survey: ClusterSurvey,
    mut lineage: Lineage,
    mut previous: BTreeMap<ShardId, Vec<Layer>>,
    packs: &mut Packs<'_>,
) -> Result<UploadedBase, Error> {
    let (mut prefetcher, mut survey) = (Prefetcher::new(&survey), Some(survey));
    tell_all(nodes, BackupAsk::Checkpoint).await;
    let (mut shards, mut skeleton, mut next) = (Vec::new(), Replay::skeleton(), Some(FIRST_SHARD));
    while let Some(shard) = next {
        let mut layers = previous.remove(&shard).unwrap_or_default();
        let mut prefetched = prefetcher.take(nodes, shard).await;
        let attempt = async || {
            let known = match survey.take() {
                Some(known) => known,
                None => ClusterSurvey::continuing(nodes, source.world, &mut lineage).await?,
            };
            let uploaded = from_any_replica(nodes, (&known, shard), prefetched.take(), &mut layers, packs).await?;
            survey = Some(known);
            Ok(uploaded)
        };
        let (base, outline) = retry(nodes, SHARD_PATIENCE, attempt).await?;
        next = right_neighbour(&head_state(&outline)?, source.founding_shards);
        skeleton.write(outline)?;
        skeleton.open(shard)?;
        shards.push(base);
    }
    let uploaded_bytes = packs.writer.finish().await?;
    // Such a base would never get a restore point, and must not replace a generation that does.
    let now = ClusterSurvey::continuing(nodes, source.world, &mut lineage).await?;
    if let Some(ShardBase { shard, .. }) = shards.iter().find(|base| now.is_truncated(base.shard, base.slot)) {
        return Err(Error::Unavailable(format!("the log of shard {shard} was truncated while the base was uploaded")));
    }
    Ok(UploadedBase { shards, uploaded_bytes, skeleton, lineage })
}

async fn from_any_replica(
    nodes: &dyn Nodes,
    (survey, shard): (&ClusterSurvey, ShardId),
    mut prefetched: Option<SnapshotPart>,
    previous: &mut Vec<Layer>,
    packs: &mut Packs<'_>,
) -> Result<(ShardBase, SnapshotPart), Error> {
    let mut failure = Error::Unavailable(format!("no replica of shard {shard} answers{}", survey.reasons()));
    for replica in survey.replicas(shard) {
        let reader = CheckpointReader::new(replica).or_prefetched(prefetched.take());
        let mut result = from_replica(nodes, reader, previous, packs).await;
        if result.as_ref().is_err_and(Error::is_damage) {
            // A new base must not build on a damaged pack.
            previous.clear();
            result = from_replica(nodes, CheckpointReader::new(replica), previous, packs).await;
        }
        match result {
            Err(error @ Error::Unavailable(_)) => failure = error,
            result => return result,
        }
    }
    Err(failure)
}

/// Also returns the checkpoint's outline: its head and its causes.
async fn from_replica(
    nodes: &dyn Nodes,
    mut reader: CheckpointReader,
    previous: &[Layer],
    packs: &mut Packs<'_>,
) -> Result<(ShardBase, SnapshotPart), Error> {
    let mut writer = LayerWriter::new(previous);
    let mut outline: Option<SnapshotPart> = None;
    while let Some(mut part) = reader.next(nodes).await? {
        let pages = std::mem::take(&mut part.pages);
        head_state(&part)?;
        outline.get_or_insert(part).pages.extend(pages.iter().filter(|(key, _)| key == HighestCauses::KEY).cloned());
        for page in pages {
            writer.push(page, packs).await?;
        }
    }
    let outline = outline.expect("a checkpoint has at least one part");
    let SnapshotPart { shard, slot, ref head, .. } = outline;
    Ok((ShardBase { shard, slot, head: head.clone(), layers: writer.finish(packs).await? }, outline))
}
