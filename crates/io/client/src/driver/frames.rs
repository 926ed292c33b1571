//! Sends the requests that are ready, in one frame for each node.

use super::Driver;
use crate::connection::LinkEvent;
use bytes::Bytes;
use client_proto::Now;
use std::mem::take;
use transport::ClientSendError;
use wire::codec::{MAX_REQUEST_FRAME, encode_into};
use wire::stream::Topic;
use wire::{Answer, AnswerBody, Refusal, Request, RequestBody};

/// The most requests in one frame, if they are small enough.
const REQUESTS_PER_FRAME: usize = 2_048;
/// The largest size of a request in bytes; a query for many fields takes nine for each.
const REQUEST_BYTES: usize = 256 + 9 * wire::client::MAX_FIELDS;
const _: () = assert!(REQUEST_BYTES <= MAX_REQUEST_FRAME, "the largest request fits");

fn has_documents(request: &Request) -> bool {
    matches!(&request.body, RequestBody::Write { envelope, .. } if envelope.payload_bytes() > 0)
}

/// Whether the request may share the packet of the next batch: it changes subscriptions, and no viewer waits for their first update.
fn can_wait(request: &Request) -> bool {
    let RequestBody::Stream(ask) = &request.body else { return false };
    ask.heartbeat.is_none()
        && !ask.topics.is_empty()
        && !ask.topics.iter().any(|it| matches!(it, (Topic::Tiles(_), Some(_))))
}

impl Driver {
    pub(super) fn send(&mut self, now: Now) {
        loop {
            let mut any = false;
            while let Some((node, request)) = self.proto.poll_transmit() {
                any = true;
                let link = *self.link_of.get(&node).expect("only the profile's nodes are ever welcomed");
                self.enqueue(link, request);
                if self.outgoing[link].len() == REQUESTS_PER_FRAME {
                    self.send_frame(now, link);
                }
            }

            let mut unsent = take(&mut self.unsent);
            unsent.retain(|&link| {
                if self.batched.deadline().is_none() || !self.outgoing[link].iter().all(can_wait) {
                    self.send_frame(now, link);
                }
                !self.outgoing[link].is_empty()
            });
            self.unsent = unsent;

            // If a connection turned out to be gone, its requests are ready to be sent again.
            if !any {
                return;
            }
        }
    }

    fn send_frame(&mut self, now: Now, link: usize) {
        if self.outgoing[link].is_empty() {
            return;
        }
        let mut requests = std::mem::take(&mut self.outgoing[link]);
        let sent = self.send_requests(now, link, &requests);
        requests.clear();
        self.outgoing[link] = requests;
        if let Err(error) = sent {
            // The node does not read, or is gone; trying a new connection will show which.
            if let Some(sender) = self.senders[link].take() {
                sender.close(&error.to_string());
            }
            self.proto.handle_disconnected(now, self.nodes[link].id);
        }
    }

    /// Sends the requests in one frame, or in several if one would be too long. A request that fits into none is refused here, because
    /// the node would close the connection on all others.
    fn send_requests(&mut self, now: Now, link: usize, requests: &[Request]) -> Result<(), ClientSendError> {
        encode_into(requests, &mut self.buffer);
        if self.buffer.len() > MAX_REQUEST_FRAME {
            if let [request] = requests {
                let reason =
                    format!("the request has {} bytes: at most {MAX_REQUEST_FRAME} are allowed", self.buffer.len());
                self.refuse(now, link, request, Refusal::Invalid { reason });
                return Ok(());
            }

            let (some, others) = requests.split_at(requests.len() / 2);
            self.send_requests(now, link, some)?;
            return self.send_requests(now, link, others);
        }

        let sender = self.senders[link].as_ref().ok_or(ClientSendError::Closed)?;
        let sent = sender.send(Bytes::copy_from_slice(&self.buffer));
        if !matches!(sent, Err(ClientSendError::QueueFull)) || !requests.iter().any(has_documents) {
            return sent;
        }

        // A burst of documents fills the queue although the node reads. They wait, and the connection goes on serving the rest.
        for request in requests {
            if has_documents(request) {
                self.refuse(now, link, request, Refusal::Overloaded { retry_after_ms: 100 });
            } else {
                self.send_requests(now, link, std::slice::from_ref(request))?;
            }
        }
        Ok(())
    }

    /// Answers a request that was not sent, as its node would.
    fn refuse(&mut self, now: Now, link: usize, request: &Request, refusal: Refusal) {
        let answer = Answer::new(request.id, AnswerBody::Refused(refusal));
        self.handle_event(now, LinkEvent::Answers { link, answers: vec![answer] });
    }
}
