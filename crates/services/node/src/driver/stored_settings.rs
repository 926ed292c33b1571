//! Validates operators' changes of the stored settings, and passes the settings of the roster on to this process.

use super::Node;
use shard::ConnId;
use wire::controls::ControlAsk;
use wire::{Answer, AnswerBody, DirectoryAsk, Refusal, Request, RequestBody};

impl Node {
    /// Refuses and removes the invalid changes. The directory cannot, because it does not know the keys.
    pub(super) fn refuse_invalid_settings(&mut self, conn: ConnId, requests: &mut Vec<Request>) {
        requests.retain(|request| {
            let RequestBody::Directory(DirectoryAsk::Control(ask)) = &request.body else { return true };
            let ControlAsk::Settings { base, changes } = &**ask else { return true };
            let Err(reason) = settings::stored::check(&base.with(changes)) else { return true };

            self.answer_all(conn, &[Answer::new(request.id, AnswerBody::Refused(Refusal::Invalid { reason }))]);
            false
        });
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
