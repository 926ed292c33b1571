//! Histories: clients' operations with their invocation and response times.

/// A moment of the run, in any unit, provided that one clock of the observer supplied all moments (never a client's or
/// node's own clock).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct At(pub u64);

/// Identifies an operation of one [`History`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct OpId(pub(crate) usize);

/// One operation, invoked at `invoked` and answered at `returned`. It took effect somewhere in between.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation<Op, Ret> {
    /// The client that invoked it. This is only shown; no verdict depends on it.
    pub client: u64,
    /// The operation itself.
    pub op: Op,
    /// When it was invoked.
    pub invoked: At,
    /// When and how it was answered. `None` is an open operation: it timed out, its client died, or the run ended. It
    /// may have taken effect at any time after it was invoked, may still do so, or may never.
    pub returned: Option<(At, Ret)>,
    /// Whether it is certain that the operation never took effect.
    pub(crate) withdrawn: bool,
}

/// Every operation on one object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct History<Op, Ret> {
    operations: Vec<Operation<Op, Ret>>,
}

impl<Op, Ret> Default for History<Op, Ret> {
    fn default() -> Self {
        Self { operations: Vec::new() }
    }
}

impl<Op, Ret> History<Op, Ret> {
    /// An empty history.
    pub fn new() -> Self {
        Self::default()
    }

    /// Records that a client invokes an operation. It stays open until [`answer`](Self::answer).
    pub fn invoke(&mut self, client: u64, op: Op, at: At) -> OpId {
        self.operations.push(Operation { client, op, invoked: at, returned: None, withdrawn: false });
        OpId(self.operations.len() - 1)
    }

    /// Records that the client was answered `ret`.
    ///
    /// # Panics
    /// If the operation was answered before, or is answered before it was invoked: then the recorder is broken, and no
    /// verdict could be trusted.
    pub fn answer(&mut self, id: OpId, ret: Ret, at: At) {
        let operation = &mut self.operations[id.0];
        assert!(operation.returned.is_none(), "operation {} was answered twice", id.0);
        assert!(operation.invoked <= at, "operation {} was answered at {at:?}, before it was asked", id.0);
        operation.returned = Some((at, ret));
    }

    /// Records that the operation certainly never took effect and never will, for instance because it was refused on
    /// arrival. It then counts as never invoked.
    ///
    /// # Panics
    /// If the operation was answered.
    pub fn withdraw(&mut self, id: OpId) {
        let operation = &mut self.operations[id.0];
        assert!(operation.returned.is_none(), "operation {} was answered, it cannot be withdrawn", id.0);
        operation.withdrawn = true;
    }

    /// All operations, in the order they were recorded.
    pub fn operations(&self) -> &[Operation<Op, Ret>] {
        &self.operations
    }

    /// The number of operations.
    pub fn len(&self) -> usize {
        self.operations.len()
    }

    /// Whether there are no operations.
    pub fn is_empty(&self) -> bool {
        self.operations.is_empty()
    }
}
