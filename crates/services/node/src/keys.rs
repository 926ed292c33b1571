//! The keys that a node or a standalone gateway uses and trusts: its files, combined with the keyring in the roster.
//!
//! During a rotation a task watches the key directory. Once the operator has installed the new secrets there, it passes them to the
//! transport and the gateway.

use crate::error::NodeError;
use auth::secrets::{GATEWAY_TOKEN, PlayerKeys, latest_folder, latest_number};
use auth::{FormerCluster, Gate, PublicKeys, SignedToken, TokenKeys};
use gateway::Secrets;
use paxos::NodeId;
use placement::{KeyKind, Keyring, Rotation};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::timeout;
use transport::{ClusterCert, NodeIdentity, Transport};
use wire::accounts::KeyReport;
use wire::gateways::{KeyProgress, KeyStep};

/// How often the key directory is read while a rotation waits for this node.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Where a node's keys come from.
#[derive(Clone, Debug)]
pub struct KeySource {
    /// `None` for a standalone gateway, which has no identity.
    pub node: Option<NodeId>,
    pub directory: PathBuf,
    /// The token keys according to `node.toml`.
    pub configured: TokenKeys,
}

/// The latest secrets in the key directory.
#[derive(Clone, Debug)]
pub struct KeyFiles {
    identity: Option<NodeIdentity>,
    authority: ClusterCert,
    authority_file: PathBuf,
    players: PlayerKeys,
    token: SignedToken,
    /// The token keys that belong to these secrets.
    own: TokenKeys,
    /// The number of the rotation that has introduced them.
    token_rotation: u32,
}

impl KeySource {
    pub fn load(&self) -> Result<KeyFiles, NodeError> {
        let folder = latest_folder(&self.directory, KeyKind::Authority);
        let (cluster, authority_file) = (self.configured.cluster, folder.join("ca.crt"));
        let identity = self.node.map(|node| NodeIdentity::load(&folder, cluster, node)).transpose()?;
        let authority = ClusterCert::load(&authority_file, cluster)?;

        let (players, tokens) = PlayerKeys::load_latest(&self.directory)?;
        let own = match players.operator {
            Some(operator) => TokenKeys {
                current: PublicKeys { operator, players: players.signing.public() },
                ..self.configured.clone()
            },
            None => self.configured.clone(),
        };
        Ok(KeyFiles {
            identity,
            authority,
            authority_file,
            token: SignedToken::load(&tokens.join(GATEWAY_TOKEN))?,
            players,
            own,
            token_rotation: latest_number(&self.directory, KeyKind::Tokens).unwrap_or(0),
        })
    }
}

impl KeyFiles {
    pub fn identity(&self, keyring: &Keyring) -> Option<NodeIdentity> {
        Some(self.identity.clone()?.under(keyring.get(KeyKind::Authority)))
    }

    /// The keys whose tokens are accepted.
    pub fn token_keys(&self, keyring: &Keyring) -> TokenKeys {
        let mut keys = self.own.clone();
        let rotation = self.rotation(keyring, KeyKind::Tokens);
        if let Some((rotation, current)) = rotation.and_then(|rotation| Some((rotation, rotation.new.parse().ok()?))) {
            (keys.current, keys.retiring) = (current, rotation.old.as_ref().and_then(|old| old.parse().ok()));
        }
        // The first rotation also drops the operators' keys of the clusters that this one was restored from.
        if rotation.map_or(self.players.operator.is_some(), |rotation| rotation.number > 1 || rotation.old.is_none()) {
            keys.former = keys.former.iter().map(|former| FormerCluster { operator: None, ..*former }).collect();
        }
        keys
    }

    pub fn secrets(&self, keyring: &Keyring) -> Secrets {
        let authority = self.authority.clone().under(keyring.get(KeyKind::Authority));
        Secrets {
            players: self.players.clone(),
            token: self.token.clone(),
            authority,
            authority_file: self.authority_file.clone(),
        }
    }

    /// The last rotation of `kind`, unless a recovery or a rollback has taken the keyring back behind these files. Its keys may have leaked.
    fn rotation<'a>(&self, keyring: &'a Keyring, kind: KeyKind) -> Option<&'a Rotation> {
        keyring.get(kind).filter(|last| kind != KeyKind::Tokens || last.number >= self.token_rotation)
    }

    fn applied(&self, keyring: &Keyring, trouble: Option<String>) -> Applied {
        let in_use = self.in_use();
        let is_stale = |kind: &KeyKind| {
            self.rotation(keyring, *kind)
                .is_some_and(|last| ![Some(&last.new), last.old.as_ref()].contains(&in_use.get(kind)))
        };
        let stale = KeyKind::ALL.into_iter().filter(is_stale).collect();
        Applied { report: KeyReport { keyring: keyring.clone(), in_use, trouble }, stale }
    }

    pub fn in_use(&self) -> BTreeMap<KeyKind, String> {
        BTreeMap::from([(KeyKind::Authority, self.authority.to_hex()), (KeyKind::Tokens, self.own.current.to_string())])
    }
}

/// The keyring that the task has applied, and the keys in use.
#[derive(Debug)]
struct Applied {
    report: KeyReport,
    stale: Vec<KeyKind>,
}

/// The parts of the node that use keys.
#[derive(Clone)]
pub struct KeyUsers {
    pub transport: Option<Transport>,
    pub gate: Arc<Gate>,
    pub gateway: watch::Sender<Secrets>,
}

impl KeyUsers {
    pub fn apply(&self, files: &KeyFiles, keyring: &Keyring) {
        self.gate.set_keys(files.token_keys(keyring));
        let former = self.gateway.send_replace(files.secrets(keyring));
        // A key is trusted before its secret arrives, and only the secret lets open sockets renew their tokens.
        if former.players.signing.public() != files.players.signing.public() {
            self.gate.raise_version();
        }

        if let Some((transport, identity)) = self.transport.as_ref().zip(files.identity(keyring))
            && let Err(error) = transport.set_identity(&identity)
        {
            tracing::error!(%error, "cannot use the new identity");
        }
    }
}

/// The driver's handle to the task that follows the keyring. Dropping it ends the task.
#[derive(Debug)]
pub struct KeyKeeper {
    keyring: watch::Sender<Keyring>,
    applied: watch::Receiver<Applied>,
    stored: Keyring,
    task: tokio::task::AbortHandle,
}

impl KeyKeeper {
    /// `users` have got their keys from `files` and from `keyring`, which is durable.
    pub fn start(source: KeySource, files: KeyFiles, keyring: Keyring, users: KeyUsers) -> Self {
        let (report, applied) = watch::channel(files.applied(&keyring, None));
        let (sender, receiver) = watch::channel(keyring.clone());
        let task = tokio::spawn(follow(source, files, receiver, users, report)).abort_handle();
        Self { keyring: sender, applied, stored: keyring, task }
    }

    /// The roster has this keyring.
    pub fn set_keyring(&self, keyring: &Keyring) {
        self.keyring.send_if_modified(|known| std::mem::replace(known, keyring.clone()) != *keyring);
    }

    /// Like [`KeyKeeper::set_keyring`], and waits until the users have the keys.
    pub async fn apply_keyring(&mut self, keyring: &Keyring) {
        self.set_keyring(keyring);
        // The task ends only at shutdown.
        let _ = self.applied.wait_for(|applied| applied.report.keyring == *keyring).await;
    }

    /// How far the latest rotations were followed.
    pub fn progress(&self) -> BTreeMap<KeyKind, KeyProgress> {
        let KeyReport { keyring, in_use, .. } = &self.applied.borrow().report;
        let progress = |(kind, rotation): (&KeyKind, &Rotation)| {
            let step = match (in_use.get(kind) == Some(&rotation.new), &rotation.old) {
                (false, _) => KeyStep::Trusted,
                (true, Some(_)) => KeyStep::InUse,
                (true, None) => KeyStep::Dropped,
            };
            (*kind, KeyProgress { rotation: rotation.number, step })
        };
        keyring.0.iter().map(progress).collect()
    }

    /// A roster with this keyring is durable.
    pub fn note_stored(&mut self, keyring: Keyring) {
        self.stored = keyring;
    }

    /// The keys whose rotation has begun and not finished.
    pub fn rotating(&self) -> Vec<KeyKind> {
        KeyKind::ALL.into_iter().filter(|kind| self.applied.borrow().report.keyring.is_overlapping(*kind)).collect()
    }

    /// The keys of which this node uses one that the cluster no longer trusts.
    pub fn stale(&self) -> Vec<KeyKind> {
        self.applied.borrow().stale.clone()
    }

    /// Confirms only the rotations that are both applied and durable.
    pub fn report(&self) -> KeyReport {
        let mut report = self.applied.borrow().report.clone();
        report.keyring.0.retain(|kind, applied| self.stored.get(*kind) == Some(applied));
        report
    }
}

impl Drop for KeyKeeper {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn follow(
    source: KeySource,
    mut files: KeyFiles,
    mut keyrings: watch::Receiver<Keyring>,
    users: KeyUsers,
    report: watch::Sender<Applied>,
) {
    loop {
        let keyring = keyrings.borrow_and_update().clone();
        let is_current = |files: &KeyFiles| {
            files.in_use().iter().all(|(kind, key)| files.rotation(&keyring, *kind).is_none_or(|last| last.new == *key))
        };
        let mut trouble = None;
        if !is_current(&files) {
            let source = source.clone();
            match tokio::task::spawn_blocking(move || source.load()).await {
                Ok(Ok(loaded)) if is_trusted(&loaded, &files, &keyring) => files = loaded,
                Ok(Ok(_)) => trouble = Some("its latest folder of keys belongs to another rotation".to_owned()),
                // The operator may still be copying the files.
                Ok(Err(error)) => trouble = Some(error.to_string()),
                Err(_) => return,
            }
        }
        let next = files.applied(&keyring, trouble);
        let before = report.borrow().report.clone();
        if (&before.keyring, &before.in_use) != (&next.report.keyring, &next.report.in_use) {
            tracing::info!(is_current = is_current(&files), "a key rotation has taken a step");
            users.apply(&files, &keyring);
        }
        report.send_replace(next);
        let wait = if is_current(&files) { Duration::MAX } else { POLL_INTERVAL };
        if let Ok(Err(_)) = timeout(wait, keyrings.changed()).await {
            return;
        }
    }
}

/// Whether each key in `loaded` is the one in use, or the one that the keyring introduces.
fn is_trusted(loaded: &KeyFiles, current: &KeyFiles, keyring: &Keyring) -> bool {
    let is_known = |(kind, key): (&KeyKind, &String)| {
        current.in_use().get(kind) == Some(key) || keyring.get(*kind).is_some_and(|rotation| rotation.new == *key)
    };
    loaded.in_use().iter().all(is_known)
}
