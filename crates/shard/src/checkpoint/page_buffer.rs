//! The pages of a checkpoint, one after the other in a single buffer. Tens of thousands of small ones that one thread makes and another frees
//! would cost more than everything else about a checkpoint.

use bytes::Bytes;

/// See the module's description.
pub(crate) struct PageBuffer {
    buffer: Vec<u8>,
    /// Where each key ends, and its page, if it has one.
    ends: Vec<(usize, Option<usize>)>,
}

impl PageBuffer {
    /// With room for a few more bytes and pages than the last one had.
    pub fn sized_like((bytes, pages): (usize, usize)) -> Self {
        Self { buffer: Vec::with_capacity(bytes + bytes / 8), ends: Vec::with_capacity(pages + pages / 8) }
    }

    /// Adds a page under the key that `write_key` writes; `None` if the page is gone.
    pub fn push(&mut self, write_key: impl FnOnce(&mut Vec<u8>), page: Option<&[u8]>) {
        write_key(&mut self.buffer);
        let key_end = self.buffer.len();
        self.buffer.extend_from_slice(page.unwrap_or_default());
        self.ends.push((key_end, page.map(|_| self.buffer.len())));
    }

    /// How many bytes and pages it has.
    pub fn size(&self) -> (usize, usize) {
        (self.buffer.len(), self.ends.len())
    }

    /// The pages, which share the buffer.
    pub fn into_pages(self) -> Vec<(Bytes, Option<Bytes>)> {
        let (mut rest, mut begin) = (Bytes::from(self.buffer), 0);
        let next = |(key_end, page_end): (usize, Option<usize>)| {
            let key = rest.split_to(key_end - begin);
            let page = page_end.map(|end| rest.split_to(end - key_end));
            begin = page_end.unwrap_or(key_end);
            (key, page)
        };
        self.ends.into_iter().map(next).collect()
    }
}
