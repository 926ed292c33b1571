//! Runs the operator's tools, such as the archiver, in virtual time. A tool is a future; the event loop carries out its calls.

use crate::clock::{Clock, Micros, Time};
use archive::{Nodes, Unanswered};
use futures_channel::oneshot;
use futures_util::future::{FutureExt, LocalBoxFuture};
use paxos::NodeId;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fmt;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Wake, Waker};
use std::time::Duration;
use wire::{AnswerBody, RequestBody};
use world::Millis;

/// The result of a call.
pub type CallResult = Result<AnswerBody, Unanswered>;

/// A request to a node, or a timer.
#[derive(Debug)]
pub struct Call {
    /// Identifies the call, and is the id of its request.
    pub id: u64,
    /// The number of the tool that makes the call.
    pub tool: u32,
    /// The node and the request; `None` for a timer.
    pub request: Option<(NodeId, RequestBody)>,
    /// When the call ends without an answer.
    pub timeout: Micros,
}

/// The cluster and the clock, as a tool sees them.
#[derive(Debug, Default)]
pub struct Environment {
    nodes: Vec<NodeId>,
    now: Cell<Time>,
    calls: Cell<u64>,
    /// The tool that is being polled.
    tool: Cell<u32>,
    unsent: RefCell<Vec<Call>>,
    waiting: RefCell<BTreeMap<u64, oneshot::Sender<CallResult>>>,
}

impl Environment {
    /// Waits for `time`.
    pub async fn pause(&self, time: Micros) {
        let _ = self.call(None, time).await;
    }

    /// The time of the run.
    pub fn time(&self) -> Time {
        self.now.get()
    }

    async fn call(&self, request: Option<(NodeId, RequestBody)>, timeout: Micros) -> CallResult {
        let (id, (sender, receiver)) = (self.calls.replace(self.calls.get() + 1), oneshot::channel());
        self.waiting.borrow_mut().insert(id, sender);
        self.unsent.borrow_mut().push(Call { id, tool: self.tool.get(), request, timeout });
        receiver.await.expect("every call has a time-out")
    }
}

fn micros(time: Duration) -> Micros {
    Micros(u64::try_from(time.as_micros()).unwrap_or(u64::MAX))
}

impl Nodes for Environment {
    fn known(&self) -> Vec<NodeId> {
        self.nodes.clone()
    }

    fn ask(&self, node: NodeId, body: RequestBody, timeout: Duration) -> LocalBoxFuture<'_, CallResult> {
        self.call(Some((node, body)), micros(timeout)).boxed_local()
    }

    fn sleep(&self, time: Duration) -> LocalBoxFuture<'_, ()> {
        self.pause(micros(time)).boxed_local()
    }

    fn elapsed(&self) -> Duration {
        Duration::from_micros(self.time().micros())
    }

    fn now(&self) -> Millis {
        Clock::default().read(self.time()).wall
    }
}

/// The running tools.
pub struct Tools {
    environment: Rc<Environment>,
    running: BTreeMap<u32, LocalBoxFuture<'static, ()>>,
    spawned: u32,
}

/// Records that a future wants to be polled again.
struct WakeFlag(AtomicBool);

impl Wake for WakeFlag {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl Tools {
    /// No tools, in a cluster of these nodes.
    pub fn new(nodes: Vec<NodeId>) -> Self {
        Self {
            environment: Rc::new(Environment { nodes, ..Environment::default() }),
            running: BTreeMap::new(),
            spawned: 0,
        }
    }

    /// What the tools share.
    pub fn environment(&self) -> Rc<Environment> {
        Rc::clone(&self.environment)
    }

    /// Adds a tool. It begins with the next [`Tools::poll`].
    pub fn spawn(&mut self, tool: impl Future<Output = ()> + 'static) {
        self.spawned += 1;
        self.running.insert(self.spawned, tool.boxed_local());
    }

    /// How many tools have not ended.
    pub fn running(&self) -> usize {
        self.running.len()
    }

    /// Ends a call. Returns false if it has ended before, or its caller is gone.
    pub fn complete(&mut self, call: u64, result: CallResult) -> bool {
        self.environment.waiting.borrow_mut().remove(&call).is_some_and(|caller| caller.send(result).is_ok())
    }

    /// Runs the tools until all wait. Returns their new calls.
    pub fn poll(&mut self, now: Time) -> Vec<Call> {
        self.environment.now.set(now);
        let flag = Arc::new(WakeFlag(AtomicBool::new(true)));
        let waker = Waker::from(Arc::clone(&flag));
        while flag.0.swap(false, Ordering::Relaxed) {
            self.running.retain(|number, tool| {
                self.environment.tool.set(*number);
                tool.poll_unpin(&mut Context::from_waker(&waker)).is_pending()
            });
        }
        self.environment.unsent.take()
    }
}

impl fmt::Debug for Tools {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} tools", self.running.len())
    }
}
