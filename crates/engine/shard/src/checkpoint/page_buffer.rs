//! Stores the pages of a checkpoint delta in one buffer. Allocating tens of thousands of small pages on one thread and freeing them on
//! another would dominate the cost of a checkpoint.

use bytes::Bytes;

pub(crate) struct PageBuffer {
    buffer: Vec<u8>,
    /// The end offsets of each key and of its page.
    ends: Vec<(usize, Option<usize>)>,
}

impl PageBuffer {
    /// Reserves slightly more than the size of the previous delta.
    pub fn sized_like((bytes, pages): (usize, usize)) -> Self {
        Self { buffer: Vec::with_capacity(bytes + bytes / 8), ends: Vec::with_capacity(pages + pages / 8) }
    }

    /// Appends a page under the key that `write_key` writes. `None` deletes the page.
    pub fn push(&mut self, write_key: impl FnOnce(&mut Vec<u8>), page: Option<&[u8]>) {
        write_key(&mut self.buffer);
        let key_end = self.buffer.len();
        self.buffer.extend_from_slice(page.unwrap_or_default());
        self.ends.push((key_end, page.map(|_| self.buffer.len())));
    }

    pub fn size(&self) -> (usize, usize) {
        (self.buffer.len(), self.ends.len())
    }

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
