//! What moves from `--data` into the database: an existing feed once, and `webhooks.toml` whenever it changes.

use crate::ServiceError;
use crate::directory::{Directory, random};
use crate::election::RETRY_PAUSE;
use crate::shared::{SharedFeed, blocking};
use crate::webhook_file;
use crate::webhooks::RELOAD_INTERVAL;
use archive::WorldStore;
use archive_io::Heartbeat;
use history::store::Head;
use history::{DatabaseFault, Error, Feed, RetentionChoice};
use history_postgres::{Database, DatabaseUrl};
use ring::digest::{SHA256, digest};
use std::cell::Cell;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::time::sleep;

/// Has the hash and the version of the `webhooks.toml` that was last stored from this directory. A restart
/// must not undo another process's later change.
const STORED_MARKER: &str = "webhooks.stored";
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

/// Waits for the database, imports the directory's feed if it has one, and loads the database's.
pub async fn open(
    url: &DatabaseUrl,
    directory: &Directory,
    retention: RetentionChoice,
    heartbeat: &Heartbeat,
) -> Result<(Arc<Database>, Feed), ServiceError> {
    let file = if directory.has_feed() { Some(Arc::new(directory.open_feed().await?)) } else { None };
    file.iter()
        .try_for_each(|file| file.check_cluster(directory.cluster))
        .map_err(|error| ServiceError::in_files(&directory.path, error))?;

    let opened = loop {
        let (url, directory, file) = (url.clone(), directory.clone(), file.clone());
        match blocking(move || connect(&url, &directory, file.as_deref(), retention)).await {
            Err(Error::Database(error)) if error.fault != DatabaseFault::Misconfigured => {
                heartbeat.note_failure(&error.to_string());
            }
            opened => break opened.map_err(ServiceError::InDatabase)?,
        }
        sleep(RETRY_PAUSE).await;
    };

    if file.is_some() {
        directory.mark_imported()?;
        tracing::info!("the feed has moved to the database; the files *.imported are no longer needed");
    }
    Ok(opened)
}

fn connect(
    url: &DatabaseUrl,
    directory: &Directory,
    file: Option<&Feed>,
    retention: RetentionChoice,
) -> Result<(Arc<Database>, Feed), Error> {
    let database = Arc::new(Database::connect(url, random())?);
    match file {
        Some(file) => import(&database, directory, file)?,
        None => database.create_feed(random())?,
    }

    let feed = Feed::new(database.clone())?;
    feed.check_cluster(directory.cluster)?;
    // This process may never get the lease, and the holder may have no limits of its own.
    feed.store().save_retention(retention)?;
    Ok((database, feed))
}

fn import(database: &Database, directory: &Directory, file: &Feed) -> Result<(), Error> {
    let mut world = file.has_base().then(|| directory.open_world()).flatten();
    if world.is_none() {
        file.append(Head { has_base: false, ..file.head() }, &[])?;
    }

    let (total, due) = (file.kept().end - file.kept().start, Cell::new(Instant::now()));
    let report = |done| {
        if Instant::now() >= due.get() {
            tracing::info!("importing the feed: {done} of {total} events");
            due.set(Instant::now() + PROGRESS_INTERVAL);
        }
    };
    database.import(file, world.as_mut().map(|world| world as &mut dyn WorldStore), random(), &report)
}

/// The `webhooks.toml` that was last read from this directory.
#[derive(Clone)]
struct SeenFile {
    hash: Vec<u8>,
    /// `None` if the database has refused the text as superseded.
    version: Option<u64>,
}

impl SeenFile {
    fn from_marker(bytes: &[u8]) -> Option<Self> {
        let (hash, version) = bytes.split_last_chunk()?;
        Some(Self { hash: hash.to_vec(), version: Some(u64::from_be_bytes(*version)) })
    }

    fn to_marker(&self) -> Option<Vec<u8>> {
        Some([&self.hash[..], &self.version?.to_be_bytes()].concat())
    }
}

/// Stores `webhooks.toml` whenever it changes. A missing file changes nothing: the disk may have been emptied.
pub async fn store_webhooks(shared: &Arc<SharedFeed>, database: &Arc<Database>) -> Infallible {
    let marker = shared.directory.path.join(STORED_MARKER);
    let mut seen = SeenFile::from_marker(&std::fs::read(&marker).unwrap_or_default());
    let mut reported = None;
    loop {
        let database = database.clone();
        let known = seen.clone();
        let result = shared.access(move |shared| store_if_changed(&shared.directory, &database, known.as_ref())).await;
        let result = result.map_err(|error| error.to_string());
        match &result {
            Ok(Some(changed)) => {
                seen = Some(changed.clone());
                if let Some(bytes) = changed.to_marker() {
                    // From a read-only directory, each start offers the file.
                    let _ = std::fs::write(&marker, bytes);
                    tracing::info!("stored webhooks.toml in the database");
                } else {
                    tracing::warn!(
                        "webhooks.toml is ignored, because a later one has replaced it in the database; to go back to it, edit it \
                         (a comment is enough)"
                    );
                }
            }
            Err(error) if reported.as_ref() != Some(error) => {
                tracing::error!("{error}; the webhooks stay as they were");
            }
            Ok(None) | Err(_) => {}
        }
        reported = result.err();
        sleep(RELOAD_INTERVAL).await;
    }
}

/// Returns the file if it differs from the `known` one.
fn store_if_changed(
    directory: &Directory,
    database: &Database,
    known: Option<&SeenFile>,
) -> Result<Option<SeenFile>, ServiceError> {
    let Some((text, _)) = webhook_file::read_with_text(&directory.webhooks_file())? else { return Ok(None) };
    let hash = digest(&SHA256, text.as_bytes()).as_ref().to_vec();

    let version = match known {
        Some(known) if known.hash == hash => {
            if let Some(version) = known.version {
                database.restore_webhooks(&text, version).map_err(ServiceError::in_database)?;
            }
            return Ok(None);
        }
        // An edit is deliberate, even if it goes back to an earlier text.
        Some(_) => database.set_webhooks(&text).map(Some),
        None => database.offer_webhooks(&text),
    };
    Ok(Some(SeenFile { hash, version: version.map_err(ServiceError::in_database)? }))
}
