//! Serves the pictures of a world's characters, crops and buildings, from the directory that the operator has named.

use crate::protocol::problem::{Kind, Problem};
use axum::Router;
use axum::extract::{Path, State};
use axum::http::header;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use settings::ReloadableSettings;
use std::io::{self, Read};
use tokio::sync::watch;
use world::rules::page::picture_type;

const MAX_BYTES: u64 = 256 << 10;
/// An SVG that is opened by itself must not run a script with the page's origin.
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; sandbox";

pub fn routes(settings: watch::Receiver<ReloadableSettings>) -> Router {
    Router::new().route("/pictures/{file}", get(serve)).with_state(settings)
}

async fn serve(
    State(settings): State<watch::Receiver<ReloadableSettings>>,
    Path(file): Path<String>,
) -> Result<Response, Problem> {
    let missing = |why: &str| Problem::new(Kind::NoSuchPath, format!("there is no such picture: {why}"));
    let media_type = picture_type(&file).ok_or_else(|| missing("its name must end in .svg, .png or .webp"))?;
    let directory =
        settings.borrow().pictures.clone().ok_or_else(|| missing("live.toml has no `pictures` under [http]"))?;

    let read = tokio::task::spawn_blocking(move || read(&directory.join(file))).await.map_err(io::Error::other);
    let picture = read.flatten().map_err(|error| missing(&error.to_string()))?;
    let headers = [
        (header::CONTENT_TYPE, media_type),
        (header::CACHE_CONTROL, "public, max-age=300"),
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ];
    Ok((headers, picture).into_response())
}

fn read(path: &std::path::Path) -> io::Result<Vec<u8>> {
    let mut picture = Vec::new();
    let bytes = std::fs::File::open(path)?.take(MAX_BYTES + 1).read_to_end(&mut picture)?;
    if bytes as u64 > MAX_BYTES {
        return Err(io::Error::other(format!("its file has more than {} KiB", MAX_BYTES >> 10)));
    }
    Ok(picture)
}
