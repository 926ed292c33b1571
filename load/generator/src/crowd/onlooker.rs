//! A page without a player that shows one chunk.

use super::page::Page;
use super::view::View;
use super::{Crowd, StepError};
use std::rc::Rc;
use std::time::Duration;
use tokio::time::Instant;
use world::FieldId;

pub struct Onlooker {
    page: Page,
    /// From its `look` until the land had arrived.
    pub waited: Duration,
}

impl Onlooker {
    /// Connects where the player with this number would, and looks at the chunk of `field`.
    pub async fn look(crowd: &Rc<Crowd>, number: u32, field: FieldId) -> Result<Self, StepError> {
        let mut page = Page::open(crowd, &crowd.newcomer(number)).await?;
        let begun = Instant::now();
        page.look(View::block(0, (field.x(), field.y()))).await?;
        Ok(Self { page, waited: begun.elapsed() })
    }

    /// Keeps the chunk in view. Returns only an error.
    pub async fn watch(mut self) -> Result<(), StepError> {
        loop {
            self.page.rest(Instant::now() + Duration::from_hours(1)).await?;
        }
    }
}
