//! The settings in force in a running process: those of its own files, and the stored ones for the keys that the files leave out.

use crate::file_keys::is_within;
use crate::secret_files::SecretFiles;
use crate::stored::{SETTINGS, names_secrets};
use crate::{ReloadableSettings, ServingConfig};
use placement::StoredSettings;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use wire::processes::ProcessFault;

/// How often the secrets that stored settings name are read again, and the memory limit. A secret may arrive late, or be rotated.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// A reload applies these keys, besides those that can be stored.
const RELOADED: [&str; 3] = ["http.trusted_proxies", "http.tls_certificate", "http.tls_key"];
/// A running process learns these from the cluster, so an edit only prepares its next start.
const LEARNED: [&str; 5] = ["nodes", "more_nodes", "token_key", "player_key", "former"];

type Faults = BTreeMap<ProcessFault, String>;

/// A handle to the task that keeps a process's settings current. The task ends with the last handle.
#[derive(Clone, Debug)]
pub struct LiveSettings {
    sources: watch::Sender<Sources>,
    current: watch::Receiver<ReloadableSettings>,
    faults: watch::Receiver<Faults>,
}

#[derive(Clone, Debug)]
struct Sources {
    /// What the files said at the start, and when they were last valid.
    started: Arc<ServingConfig>,
    files: Arc<ServingConfig>,
    /// Why they are invalid now.
    refusal: Option<String>,
    /// `None` until the process knows them.
    stored: Option<StoredSettings>,
}

impl LiveSettings {
    /// It must be called inside a tokio runtime.
    pub fn start(config: &ServingConfig) -> Self {
        let files = Arc::new(config.clone());
        let (sources, changes) = watch::channel(Sources { started: files.clone(), files, refusal: None, stored: None });
        let (current_sender, current) = watch::channel(config.live.clone());
        let (faults_sender, faults) = watch::channel(Faults::new());
        tokio::spawn(follow(changes, current_sender, faults_sender));
        Self { sources, current, faults }
    }

    /// The settings in force.
    pub fn current(&self) -> &watch::Receiver<ReloadableSettings> {
        &self.current
    }

    /// What keeps the files or the stored settings from being in force.
    pub fn faults(&self) -> Faults {
        self.faults.borrow().clone()
    }

    /// Applies what the files say now, or records why they are invalid.
    pub fn reload(&self, files: Result<ServingConfig, String>) {
        self.sources.send_modify(|sources| match files {
            Ok(files) => *sources = Sources { files: Arc::new(files), refusal: None, ..sources.clone() },
            Err(why) => sources.refusal = Some(why),
        });
    }

    /// Applies the stored settings.
    pub fn set_stored(&self, stored: &StoredSettings) {
        self.sources.send_if_modified(|sources| sources.stored.replace(stored.clone()).as_ref() != Some(stored));
    }
}

async fn follow(
    mut changes: watch::Receiver<Sources>,
    current: watch::Sender<ReloadableSettings>,
    faults: watch::Sender<Faults>,
) {
    loop {
        let has_secrets = changes.borrow().stored.as_ref().is_some_and(names_secrets);
        let is_retry = tokio::select! {
            changed = changes.changed() => if changed.is_ok() { false } else { return },
            () = tokio::time::sleep(RETRY_INTERVAL) => true,
        };
        if is_retry && !has_secrets && changes.borrow().files.current_memory_limit() == current.borrow().memory_limit {
            continue;
        }

        // This thread also runs a node's turns, which must not wait for the file of a secret.
        let sources = changes.borrow_and_update().clone();
        let last = current.borrow().clone();
        let Ok((settings, found)) = tokio::task::spawn_blocking(move || sources.resolve(&last)).await else { return };

        // Whoever reloads files has logged a refusal already.
        let is_news = |fault: &ProcessFault, why: &String| {
            *fault != ProcessFault::FilesRefused && faults.borrow().get(fault) != Some(why)
        };
        for (fault, why) in found.iter().filter(|(fault, why)| is_news(fault, why)) {
            tracing::warn!(fault = fault.word(), "some settings are not in force: {why}");
        }
        faults.send_replace(found);
        // A reload is announced even without a change, so that the certificate is read again.
        current.send_if_modified(|current| std::mem::replace(current, settings.clone()) != settings || !is_retry);
    }
}

impl Sources {
    /// A stored setting that cannot be used keeps its `last` value. The others still apply, so a missing secret keeps no door open.
    fn resolve(&self, last: &ReloadableSettings) -> (ReloadableSettings, Faults) {
        let mut settings = ReloadableSettings { awaits_stored: self.stored.is_none(), ..self.files.live.clone() };
        settings.memory_limit = self.files.current_memory_limit();
        let secrets = SecretFiles::Within(&self.files.secrets);
        let mut overridden = Vec::new();
        let mut unusable = Vec::new();

        for setting in &SETTINGS {
            let Some(resolved) = self.stored.as_ref().and_then(|stored| setting.resolve(stored, secrets)) else {
                continue;
            };
            if self.files.keys.has(setting.name) {
                let mut with_stored = settings.clone();
                let is_same = resolved.is_ok_and(|stored| {
                    (setting.copy)(&mut with_stored, &stored);
                    with_stored == settings
                });
                overridden.extend((!is_same).then_some(setting.name));
                continue;
            }
            match resolved {
                Ok(stored) => (setting.copy)(&mut settings, &stored),
                Err(error) => {
                    (setting.copy)(&mut settings, last);
                    unusable.push(error.to_string());
                }
            }
        }

        let pending = self.pending_keys();
        let listed = |keys: &[&str], what: &str| (!keys.is_empty()).then(|| format!("{what} {}", keys.join(", ")));
        let faults = [
            (ProcessFault::FilesRefused, self.refusal.as_deref().map(without_values)),
            (ProcessFault::RestartPending, listed(&pending, "only a restart applies")),
            (ProcessFault::SettingsUnusable, Some(unusable.join("; ")).filter(|text| !text.is_empty())),
            (ProcessFault::SettingsOverridden, listed(&overridden, "its own files set")),
        ];
        (settings, faults.into_iter().filter_map(|(fault, why)| Some((fault, why?))).collect())
    }

    /// The keys that have been edited since the start, and that no reload applies.
    fn pending_keys(&self) -> Vec<&str> {
        let is_applied = |key: &str| {
            let mut applied = SETTINGS.iter().map(|setting| setting.name).chain(RELOADED).chain(LEARNED);
            applied.any(|table| is_within(key, table))
        };
        let mut keys: Vec<&str> =
            self.files.keys.edited_since(&self.started.keys).filter(|key| !is_applied(key)).collect();
        if self.files.live.certificate.is_some() != self.started.live.certificate.is_some() {
            keys.push("http.tls_certificate");
        }
        keys
    }
}

/// Keeps only the part of `error` that names the file. The rest may quote a secret, and faults may be public.
fn without_values(error: &str) -> String {
    format!("{}: its log or `--check` says why", error.split(": ").next().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Http, stored};
    use std::fs;
    use std::path::PathBuf;

    const CLOSED: &str = "accounts.registration = 'closed'\n";
    const GAME_SERVER: &str = "game_server = { url = 'https://game.example', secret_file = 'game' }\n";

    struct Home(PathBuf);

    impl Home {
        fn new(name: &str) -> Self {
            let home = std::env::temp_dir().join(format!("icefarm-live-{name}-{}", std::process::id()));
            fs::create_dir_all(home.join("secrets")).unwrap();
            Self(home)
        }

        fn files(&self, main: &str, live: &str) -> Arc<ServingConfig> {
            fs::write(self.0.join("node.toml"), main).unwrap();
            fs::write(self.0.join("live.toml"), live).unwrap();
            let share = crate::share::Share::WHOLE;
            Arc::new(ServingConfig::load(Http::default(), &self.0.join("node.toml"), share).unwrap())
        }

        fn sources(&self, main: &str, live: &str, stored: &str) -> Sources {
            let files = self.files(main, live);
            Sources { started: files.clone(), files, refusal: None, stored: Some(stored::parse_file(stored).unwrap()) }
        }
    }

    impl Drop for Home {
        fn drop(&mut self) {
            fs::remove_dir_all(&self.0).unwrap();
        }
    }

    #[test]
    fn an_own_key_wins_and_is_named_if_it_differs_but_a_written_default_is_not_an_own_key() {
        let stored = format!("{CLOSED}log = 'warn'\nhttp.commands_per_s = 7");
        let own = "log = 'warn'\naccounts.registration = 'open'";
        let sources = Home::new("own").sources("[http]\ncommands_per_s = 50", own, &stored);

        let (settings, faults) = sources.resolve(&sources.files.live);
        assert_eq!((settings.accounts.is_registration_closed, settings.commands_per_s), (false, 7));
        assert_eq!(
            faults,
            [(ProcessFault::SettingsOverridden, "its own files set accounts.registration".into())].into()
        );
    }

    #[test]
    fn a_missing_secret_keeps_the_last_value_and_the_other_settings_apply() {
        let home = Home::new("secret");
        fs::write(home.0.join("secrets/game"), "whsec_MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=").unwrap();
        let sources = home.sources("", "", GAME_SERVER);
        let (last, faults) = sources.resolve(&sources.files.live);
        assert!(last.game_server.is_some() && faults.is_empty(), "{faults:?}");

        let later = format!("{CLOSED}{}", GAME_SERVER.replace("'game'", "'missing'"));
        let (settings, faults) = home.sources("", "", &later).resolve(&last);
        assert!(settings.accounts.is_registration_closed && settings.game_server == last.game_server);
        assert!(faults[&ProcessFault::SettingsUnusable].contains("secrets/missing"));
    }

    #[test]
    fn no_secret_is_read_from_a_folder_with_the_keys_of_the_cluster() {
        let home = Home::new("keys");
        fs::write(home.0.join("secrets/players.key"), "").unwrap();
        let sources = home.sources("", "", GAME_SERVER);
        assert!(
            sources.resolve(&sources.files.live).1[&ProcessFault::SettingsUnusable].contains("keys of the cluster")
        );
    }

    #[test]
    fn edits_that_need_a_restart_are_named() {
        let home = Home::new("pending");
        let started = home.sources("[storage]\nlog_mib = 64", "", "");
        let files = home.files("nodes = []", "log = 'warn'\n[http]\nsockets = 5\ntrusted_proxies = []");
        assert_eq!(Sources { files, ..started }.pending_keys(), ["http.sockets", "storage.log_mib"]);
    }
}
