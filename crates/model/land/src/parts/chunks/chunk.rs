//! A chunk in memory: its fields, cheers and documents.

use super::cheers::CheerSet;
use super::encoding;
use super::encoding::{ChunkPage, PlotPages};
use crate::page;
use crate::page::{PageError, PageFault, PageKey};
use crate::parts::documents::DocumentSet;
use primitives::part::btree_bytes;
use std::cell::Cell;
use world::plots::{InvalidPlots, OwnerIndex, Plot, Plots};
use world::{ChunkId, PlayerName, RuleBook};

#[derive(Clone, Debug, Default)]
pub struct Chunk {
    plots: Plots,
    /// Boxed, because most chunks have none.
    cheers: Option<Box<CheerSet>>,
    documents: Option<Box<DocumentSet>>,
    /// The reference bit of the clock algorithm: whether the chunk was used since the hand last passed it.
    used: Cell<bool>,
    /// The size with which the chunk is counted in the cache.
    counted_bytes: usize,
}

impl Chunk {
    pub fn plots(&self) -> &Plots {
        &self.plots
    }

    /// The fields, and the documents that may end with their ownership.
    pub fn plots_and_documents_mut(&mut self) -> (&mut Plots, Option<&mut DocumentSet>) {
        (&mut self.plots, self.documents.as_deref_mut())
    }

    pub fn plot_mut(&mut self, offset: u16) -> Option<&mut Plot> {
        self.plots.plot_mut(offset)
    }

    pub fn cheers(&self) -> Option<&CheerSet> {
        self.cheers.as_deref()
    }

    pub fn cheers_mut(&mut self) -> &mut CheerSet {
        self.cheers.get_or_insert_default()
    }

    pub fn documents(&self) -> Option<&DocumentSet> {
        self.documents.as_deref()
    }

    pub fn documents_mut(&mut self) -> &mut DocumentSet {
        self.documents.get_or_insert_default()
    }

    /// The canonical page: it depends on the chunk's content, not on its history. `lists_owners`: see [`crate::PageKey::Chunk`].
    pub fn to_page(&self, lists_owners: bool, into: &mut Vec<u8>) {
        let mut owners = Vec::with_capacity(self.plots.rows());
        // Row here -> row in the page, in the order in which the fields mention them.
        let mut rows = vec![None; self.plots.rows()];
        for row in self.plots.as_slice().iter().filter_map(Plot::owner) {
            rows[usize::from(row)].get_or_insert_with(|| {
                owners.push(self.plots.row(row));
                OwnerIndex::try_from(owners.len() - 1).expect("at most one owner per field")
            });
        }

        let plots = PlotPages { plots: self.plots.as_slice(), rows: &rows };
        if lists_owners {
            encoding::encode_with_owners(into, &owners, &plots, self.cheers(), self.documents());
        } else {
            let names: Vec<PlayerName> = owners.iter().map(|(name, _)| *name).collect();
            page::encode(into, &(names, plots));
        }
    }

    /// Decodes what [`Chunk::to_page`] wrote. Everything is checked again, since the page may come from a disk or a peer.
    pub fn from_page(id: ChunkId, page: &[u8], rules: &RuleBook) -> Result<Self, PageError> {
        let chunk = encoding::decode_chunk(page).and_then(|page| Self::checked(id, page, rules));
        chunk.map_err(|fault| fault.at(PageKey::Chunk(id)))
    }

    fn checked(id: ChunkId, page: ChunkPage, rules: &RuleBook) -> Result<Self, PageFault> {
        page.cheers.iter().try_for_each(|cheers| cheers.check(id))?;
        page.documents.iter().try_for_each(|documents| documents.check_in(Some(id)))?;

        let mut plots = Vec::with_capacity(page.plots.len());
        for record in page.plots {
            id.field(record.offset).ok_or(PageFault::Invalid("a field off the grid"))?;
            plots.push(record.check(rules)?);
        }
        let plots = Plots::new(page.owners.iter().map(|(name, _)| *name), plots).map_err(fault_of)?;

        if !plots.owners().zip(&page.owners).all(|((_, has), (_, listed))| listed.is_none_or(|listed| listed == has)) {
            return Err(PageFault::Invalid("owners with other numbers of fields than it lists"));
        }
        Ok(Self {
            plots,
            cheers: page.cheers.map(Box::new),
            documents: page.documents.map(Box::new),
            ..Self::default()
        })
    }

    /// Sets the reference bit.
    pub fn touch(&self) {
        self.used.set(true);
    }

    /// Clears the reference bit, and returns its old value.
    pub fn take_used(&self) -> bool {
        self.used.replace(false)
    }

    /// The chunk's size at the last [`Chunk::recount`]; 0 before the first.
    pub fn counted_bytes(&self) -> usize {
        self.counted_bytes
    }

    /// Releases spare capacity, and returns the new size.
    pub fn recount(&mut self) -> usize {
        self.plots.shrink_to_fit();
        self.counted_bytes = self.bytes();
        self.counted_bytes
    }

    /// The memory that the chunk takes in the map of chunks and on the heap, in bytes.
    pub fn bytes(&self) -> usize {
        btree_bytes::<(ChunkId, Self)>(1)
            + self.plots.heap_bytes()
            + self.cheers().map_or(0, CheerSet::bytes)
            + self.documents().map_or(0, DocumentSet::bytes)
    }
}

fn fault_of(invalid: InvalidPlots) -> PageFault {
    PageFault::Invalid(match invalid {
        InvalidPlots::OutOfOrder => "fields out of order",
        InvalidPlots::UnknownOwner => "an owner without a name",
        InvalidPlots::OwnerTwice => "an owner listed twice",
        InvalidPlots::OwnerWithoutPlot => "an owner without a field",
    })
}
