//! Validates operators' changes of the stored settings, masks their URLs in answers, and passes the roster's settings on to this process.

use super::Node;
use super::operator_changes::SETTINGS_VERB;
use actions::Action;
use auth::Subject;
use settings::stored;
use shard::ConnId;
use wire::controls::ControlAsk;
use wire::records::RecordReply;
use wire::{Answer, AnswerBody, DirectoryAnswer, DirectoryAsk, Refusal, Reply, Request, RequestBody};

impl Node {
    /// Refuses and removes the invalid changes. The directory cannot, because it does not know the keys.
    pub(super) fn refuse_invalid_settings(&mut self, conn: ConnId, requests: &mut Vec<Request>) {
        requests.retain(|request| {
            let RequestBody::Directory(DirectoryAsk::Control(ask)) = &request.body else { return true };
            let ControlAsk::Settings { base, changes } = &**ask else { return true };
            let usable = stored::check_changes(changes).map_err(|error| error.to_string());
            let Err(reason) = usable.and_then(|()| stored::check(&base.with(changes))) else { return true };

            self.answer_all(conn, &[Answer::new(request.id, AnswerBody::Refused(Refusal::Invalid { reason }))]);
            false
        });
    }

    /// Masks the credentials in the settings' URLs. Only an operator gets them, because a change names the settings that it replaces.
    pub(super) fn mask_settings(&self, conn: ConnId, answers: &mut [Answer]) {
        let is_operator = || self.clients.session(conn).is_some_and(|it| it.token.subject == Subject::LocalOperator);
        for answer in answers {
            match &mut answer.body {
                AnswerBody::Directory(answer) if !is_operator() => match &mut **answer {
                    DirectoryAnswer::Controls(controls) => controls.settings = stored::masked(&controls.settings),
                    DirectoryAnswer::Snapshot(snapshot) => snapshot.directory.restrict_settings(stored::masked),
                    _ => {}
                },
                AnswerBody::Read { reply: Reply::Record(record), .. } => {
                    let RecordReply::Journal(entries, _) = &mut **record else { continue };
                    // Version 0.6.0 wrote these entries unmasked.
                    for entry in entries {
                        if let Action::Note(note) = &mut entry.request.action
                            && note.verb == SETTINGS_VERB
                        {
                            note.detail = stored::mask_urls(&note.detail);
                        }
                    }
                }
                _ => {}
            }
        }
    }

    /// A player's own connection is subject to the stored settings too, such as the wait of a deletion.
    pub(super) fn refuse_early_writes(&mut self, conn: ConnId, requests: &mut Vec<Request>) {
        if self.clients.player(conn).is_some() && self.live.current().borrow().awaits_stored {
            for request in requests.extract_if(.., |request| matches!(request.body, RequestBody::Write { .. })) {
                let refusal = Refusal::Overloaded { retry_after_ms: 100 };
                self.answer_all(conn, &[Answer::new(request.id, AnswerBody::Refused(refusal))]);
            }
        }
    }

    pub(super) fn follow_stored_settings(&mut self) {
        if let Some(stored) = self.host.stored_settings() {
            self.live.set_stored(stored);
            self.awaits_settings = false;
        }
    }
}
