//! The topics that one WebSocket follows.
//!
//! Every [`Topic`] begins, waits, retries and ends in the same way here. `topic` renders the messages of each, and `adapters` turns the
//! client's messages into changes of this table.

mod adapters;
mod topic;

use super::allowance::exceeded;
use super::close::Close;
use super::connection::Connection;
use super::wake_flag::WakeFlag;
use crate::protocol::messages::Pushed;
use crate::protocol::problem::Problem;
use futures_util::{FutureExt, StreamExt, stream};
use shares::Permit;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::time::{Sleep, sleep};
use topic::{Messages, Topic};

/// The pause after a failure, such as the refusal by a node of an earlier release.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

#[derive(Default)]
pub struct Follows {
    /// A few dozen at most, and usually two. A map's first node would be larger than all of them.
    all: Vec<Follow>,
    woken: WakeFlag,
}

/// Dropping it ends the subscription, and returns the permit.
struct Follow {
    topic: Topic,
    messages: Messages,
    /// A [metered](Topic::is_metered) topic's part of the caller's share.
    permit: Option<Box<Permit>>,
    retry: Option<Pin<Box<Sleep>>>,
    woken: WakeFlag,
}

impl Follows {
    /// Follows the `new` topics in place of those that `ends` selects. A refusal changes nothing.
    fn replace(
        &mut self,
        connection: &Arc<Connection>,
        ends: impl Fn(&Topic) -> bool,
        new: Vec<Topic>,
    ) -> Result<(), Problem> {
        if let count @ 1.. = new.iter().filter(|topic| topic.is_metered()).count() {
            connection.allowance.subscriptions.take(u32::try_from(count).unwrap_or(u32::MAX)).map_err(exceeded)?;
        }
        let begun = new.into_iter().map(|topic| Follow::begin(topic, connection)).collect::<Result<Vec<_>, _>>()?;

        self.end(ends);
        self.all.reserve_exact(begun.len());
        self.all.extend(begun);
        self.woken.set();
        Ok(())
    }

    fn end(&mut self, ends: impl Fn(&Topic) -> bool) {
        self.all.retain(|follow| !ends(&follow.topic));
    }

    /// The next message of any topic. Fails if another caller has taken a permit.
    pub fn poll_next(&mut self, cx: &Context<'_>) -> Poll<Result<Pushed, Close>> {
        self.woken.poll(cx, |cx| {
            for index in 0..self.all.len() {
                if let Poll::Ready(next) = self.all[index].poll_next(cx) {
                    // For a slow client a busy topic is always ready, so it goes behind the others.
                    self.all.rotate_left(index + 1);
                    return Poll::Ready(next);
                }
            }
            Poll::Pending
        })
    }
}

impl Follow {
    fn begin(topic: Topic, connection: &Arc<Connection>) -> Result<Self, Problem> {
        let messages = topic.messages(connection)?;
        let full =
            || Problem::at_capacity("this node follows as many documents and channels as it may: use another node");
        let take = || connection.shared.followed_documents.take(connection.caller).map(Box::new).ok_or_else(full);
        let permit = topic.is_metered().then(take).transpose()?;
        Ok(Self { topic, messages, permit, retry: None, woken: WakeFlag::default() })
    }

    fn poll_next(&mut self, cx: &Context<'_>) -> Poll<Result<Pushed, Close>> {
        self.woken.poll(cx, |cx| {
            if self.permit.as_mut().is_some_and(|permit| pin!(permit.revoked()).poll(cx).is_ready()) {
                return Poll::Ready(Err(Close::displaced("followed documents")));
            }
            loop {
                if let Some(retry) = &mut self.retry {
                    ready!(retry.poll_unpin(cx));
                    self.retry = None;
                }
                match ready!(self.messages.poll_next_unpin(cx)) {
                    Some(Ok(message)) => return Poll::Ready(Ok(message)),
                    Some(Err(error)) => {
                        tracing::debug!(topic = ?self.topic, %error, "cannot follow a topic");
                        self.retry = Some(Box::pin(sleep(RETRY_PAUSE)));
                    }
                    // The protocol counts a topic against the limits until the client ends it, even after its last message.
                    None => self.messages = stream::pending().boxed(),
                }
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use shares::{CallerId, Pool, Resource};
    use std::future::poll_fn;

    /// A table whose topics have these messages, and no permits.
    fn following<const N: usize>(all: [Messages; N]) -> Follows {
        let follow =
            |messages| Follow { topic: Topic::News, messages, permit: None, retry: None, woken: WakeFlag::default() };
        Follows { all: all.map(follow).into(), woken: WakeFlag::default() }
    }

    fn news(pushed: bool) -> Pushed {
        Pushed::News { pushed }
    }

    fn next_now(follows: &mut Follows) -> Option<Result<Pushed, Close>> {
        poll_fn(|cx| follows.poll_next(cx)).now_or_never()
    }

    #[test]
    fn two_topics_that_are_always_ready_take_turns() {
        let mut follows = following([true, false].map(|pushed| stream::repeat_with(move || Ok(news(pushed))).boxed()));

        for pushed in [true, false, true, false] {
            assert_eq!(next_now(&mut follows).and_then(Result::ok), Some(news(pushed)));
        }
    }

    #[tokio::test]
    async fn a_topic_that_fails_pauses_while_the_others_go_on() {
        let failure = client::Error::Invalid { reason: "an earlier release".into() };
        let failing = stream::iter([Err(failure), Ok(news(false))]).boxed();
        let mut follows = following([failing, stream::iter([Ok(news(true))]).boxed()]);

        assert_eq!(next_now(&mut follows).and_then(Result::ok), Some(news(true)));
        assert!(next_now(&mut follows).is_none());

        let retry = follows.all.iter_mut().find_map(|follow| follow.retry.as_mut()).unwrap();
        retry.as_mut().reset(tokio::time::Instant::now());
        assert_eq!(poll_fn(|cx| follows.poll_next(cx)).await.ok(), Some(news(false)));
    }

    #[test]
    fn a_topic_without_further_messages_keeps_its_permit_until_it_is_ended() {
        let pool = Pool::new(Resource::FOLLOWED_DOCUMENTS, 1, Arc::default());
        let mut follows = following([stream::empty().boxed()]);
        follows.all[0].permit = pool.take(CallerId::at([10, 0, 0, 1].into())).map(Box::new);

        assert!(next_now(&mut follows).is_none());
        assert_eq!(pool.free(), 0);
        follows.end(|_| true);
        assert_eq!(pool.free(), 1);
    }

    #[test]
    fn a_permit_that_another_caller_takes_closes_the_connection() {
        let pool = Pool::new(Resource::FOLLOWED_DOCUMENTS, 2, Arc::default());
        let take = |name: &str| pool.take(CallerId::Player(name.parse().unwrap())).map(Box::new);
        let mut follows = following([stream::pending().boxed(), stream::pending().boxed()]);
        for follow in &mut follows.all {
            follow.permit = take("sid");
        }
        assert!(next_now(&mut follows).is_none());

        let _taken = take("scrat").unwrap();
        let close = next_now(&mut follows).unwrap().unwrap_err();
        assert_eq!(close.problem, Some(Problem::displaced("followed documents")));
    }
}
