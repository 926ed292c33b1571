//! Cheers: any node accepts one, and it may be repeated freely.

use crate::harness::*;
use client_proto::{Applied, Failure, Success};
use wire::{AnswerBody, Cheered, Durability, Envelope, Refusal};
use world::Cheer;

/// A client whose cheer has been sent.
fn cheering() -> (Play, Sent) {
    let mut play = Play::new(1);
    let cheer = Cheer { field: play.field_in(0), player: scrat() };
    play.cheer(cheer);
    let sent = play.one_sent();
    assert_eq!(crate::harness::envelope(&sent.1), Envelope::Cheer(cheer));
    (play, sent)
}

#[test]
fn a_cheer_that_is_lost_or_refused_is_repeated_at_another_node() {
    let mishaps: [fn(&mut Play, &Sent); 3] = [
        |_, _| (),
        |play, sent| play.disconnect(sent.0),
        |play, sent| play.refuse(sent, Refusal::Overloaded { retry_after_ms: 10 }),
    ];
    for (nth, mishap) in mishaps.into_iter().enumerate() {
        let (mut play, first) = cheering();
        mishap(&mut play, &first);
        let second = play.next_sent();
        assert_ne!(second.0, first.0, "mishap {nth}");
        assert_eq!(second.1.body, first.1.body);
        let cheered = Cheered::new(second.0, Durability::OneDisk(second.0), 1);
        play.answer(&second, AnswerBody::Cheered(cheered));
        let (_, result, _) = play.detailed_outcome().unwrap();
        assert_eq!(result, Ok(Success::Cheered(cheered)));
    }
}

#[test]
fn a_cheer_that_is_never_answered_may_have_been_applied() {
    let (mut play, _) = cheering();
    assert!(matches!(play.run_out(), Failure::Unavailable { applied: Applied::Unknown, .. }));
}

#[test]
fn a_cheer_whose_connections_all_broke_may_have_been_applied() {
    let (mut play, _) = cheering();
    play.disconnect_all();
    assert!(matches!(play.run_out(), Failure::Unavailable { applied: Applied::Unknown, .. }));
}
