//! Checks keyed commands and changes of the access list: a key is executed once, and every client gets that execution's outcome.

use super::Oracle;
use crate::clock::Time;
use actions::{AccessChange, Acted, Action, ActionOutcome, ActionRejection, ActionRequest, KeyedCommand};
use checker::{FieldOp, FieldRet};
use std::collections::BTreeMap;
use world::{FieldId, PlayerName};

/// A key, and the wallet or field that is its scope.
type ScopedKey = (String, Option<PlayerName>, Option<FieldId>);

/// The actions of a run.
#[derive(Debug, Default)]
pub(super) struct ActionLog(BTreeMap<ScopedKey, KeyHistory>);

#[derive(Debug, Default)]
struct KeyHistory {
    /// When a client first used the key.
    begun: Time,
    /// What the log has executed under the key. More than one entry is a violation.
    executions: Vec<(Action, Acted)>,
    /// What clients have received, and when.
    answers: Vec<(Time, Action, Acted)>,
}

fn scoped(request: &ActionRequest) -> ScopedKey {
    let command = if let Action::Keyed(command) = request.action { Some(command) } else { None };
    let wallet = command.and_then(KeyedCommand::wallet).map(|(player, _)| player);
    (request.key.clone(), wallet, command.and_then(KeyedCommand::field))
}

fn is_transient(acted: &Acted) -> bool {
    matches!(
        acted.outcome,
        Err(ActionRejection::BeingTraded(_) | ActionRejection::JournalFull | ActionRejection::Unlinking(_))
    )
}

impl ActionLog {
    /// Records that a chosen slot has applied `request`. Changes and channels have checks of their own.
    pub fn on_decided(&mut self, request: &ActionRequest, acted: Acted) {
        if request.action.is_audited()
            && !matches!(request.action, Action::Change(..))
            && request.action.declaration().target.channel().is_none()
            && !acted.repeated
            && !is_transient(&acted)
            && acted.outcome != Err(ActionRejection::KeyReused)
        {
            self.0.entry(scoped(request)).or_default().executions.push((request.action.clone(), acted));
        }
    }
}

impl KeyHistory {
    fn violation(&self) -> Option<String> {
        if let [first, second, ..] = &self.executions[..] {
            return Some(format!("was executed twice: {first:?}, then {second:?}"));
        }
        let is_right = |action: &Action, acted: &Acted| match self.executions.first() {
            Some((first, executed)) if first == action => acted.outcome == executed.outcome,
            Some(_) => acted.outcome == Err(ActionRejection::KeyReused),
            None => false,
        };
        let (_, action, acted) = self.answers.iter().find(|(_, action, acted)| !is_right(action, acted))?;
        Some(format!("got {acted:?} for {action:?}, but the log has {:?}", self.executions))
    }
}

impl Oracle {
    /// Records that a client has begun an action.
    pub fn on_action_begun(&mut self, time: Time, request: &ActionRequest) {
        self.actions.0.entry(scoped(request)).or_insert_with(|| KeyHistory { begun: time, ..KeyHistory::default() });
    }

    /// Records the result that a client has received.
    pub fn on_acted(&mut self, time: Time, request: ActionRequest, acted: Acted) {
        if !is_transient(&acted) {
            self.actions.0.entry(scoped(&request)).or_default().answers.push((time, request.action, acted));
        }
    }

    /// The changes of the access list that the log has executed.
    pub fn access_changes(&self) -> impl Iterator<Item = AccessChange> {
        let executed = self.actions.0.values().flat_map(|history| &history.executions);
        executed.filter_map(|(action, _)| if let Action::Access(change) = action { Some(*change) } else { None })
    }

    /// Checks every key, and adds the takes to the histories of their fields.
    pub(super) fn check_actions(&mut self, time: Time) {
        for (key, history) in std::mem::take(&mut self.actions.0) {
            if let Some(what) = history.violation() {
                self.report(time, "exactly once", format!("{key:?} {what}"));
            }
            if let Some((Action::Keyed(KeyedCommand::Take(..)), acted)) = history.executions.first()
                && let Ok(ActionOutcome::Field(view, owner)) = &acted.outcome
            {
                // All uses of a key are one operation, which has taken effect by the first answer.
                let take = self.histories.begin(history.begun, u64::MAX, view.field, FieldOp::Abandon(*owner));
                let answered = history.answers.first().map_or(time, |(answered, ..)| *answered);
                self.histories.answer(answered, take, FieldRet::Abandoned(view.version));
            }
        }
    }
}
