//! The lab's web page (`game-client/lab`) and its API.
//!
//! The server keeps no state: a query determines its run, so a link shows the same step to everybody. Runs are computed
//! one at a time on the only thread, which bounds the load.

use super::{Table, catalogue, mistakes, play_all, print};
use crate::output::{Failure, log, stdout};
use crate::runtime;
use axum::extract::{Query, State};
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::Response;
use axum::routing::get;
use axum::{Json, Router, middleware};
use lab::{Experiment, Latencies, Protocol, Run, Story, Trace, diagram};
use serde::Deserialize;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::sync::Arc;

const MAX_EDITS: usize = 100;

/// What the page can show.
pub struct Lab {
    /// The stories to choose from.
    pub stories: Vec<Story>,
    /// The story of a link that names none.
    pub start: String,
    /// The seed of a link that names none.
    pub seed: u64,
    /// From `--regions`.
    pub latencies: Option<Latencies>,
}

/// Serves until the process is interrupted.
pub fn run(address: SocketAddr, lab: Lab) -> Result<(), Failure> {
    log::detach()?;
    runtime::block_on(async {
        let cannot_listen = |error| Failure::cannot(&format!("listen on {address}"), error);
        let listener = tokio::net::TcpListener::bind(address).await.map_err(cannot_listen)?;
        stdout::text(&format!("The lab is at http://{}/\n", listener.local_addr().map_err(cannot_listen)?))?;
        axum::serve(listener, routes(lab)).await.map_err(cannot_listen)
    })
}

fn routes(lab: Lab) -> Router {
    macro_rules! file {
        ($name:literal, $kind:literal) => {
            get(async || {
                let text = include_str!(concat!("../../../../game-client/lab/dist/", $name));
                ([(header::CONTENT_TYPE, concat!($kind, "; charset=utf-8"))], text)
            })
        };
    }
    Router::new()
        .route("/", file!("index.html", "text/html"))
        .route("/lab.js", file!("lab.js", "text/javascript"))
        .route("/lab.css", file!("lab.css", "text/css"))
        .route("/api/catalogue", get(menus))
        .route("/api/table", get(table))
        .route("/api/run", get(one_run))
        .route("/api/mistake", get(mistake))
        .layer(middleware::map_response(with_common_headers))
        .with_state(Arc::new(lab))
}

async fn with_common_headers(mut response: Response) -> Response {
    response.headers_mut().extend([
        (header::CONTENT_SECURITY_POLICY, HeaderValue::from_static("default-src 'self'; img-src 'self' data:")),
        (header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff")),
        (header::CACHE_CONTROL, HeaderValue::from_static("no-cache")),
    ]);
    response
}

/// The query of a link to the page.
#[derive(Deserialize)]
struct Link {
    story: Option<String>,
    protocol: Option<String>,
    mistake: Option<String>,
    seed: Option<u64>,
    after: Option<usize>,
    /// Separated by underscores, which need no escaping.
    #[serde(default)]
    edits: String,
}

type Answer = Result<Json<Value>, (StatusCode, String)>;

fn bad_request(problem: impl std::fmt::Display) -> (StatusCode, String) {
    (StatusCode::BAD_REQUEST, problem.to_string())
}

impl Lab {
    fn experiment(&self, link: &Link) -> Result<Experiment<'_>, (StatusCode, String)> {
        let name = link.story.as_ref().unwrap_or(&self.start);
        let story = self.stories.iter().find(|story| story.name == *name);
        let story = story.ok_or_else(|| bad_request(format!("this lab has no story called '{name}'")))?;
        Ok(Experiment {
            seed: link.seed.unwrap_or(self.seed),
            latencies: self.latencies.as_ref(),
            ..Experiment::new(story)
        })
    }
}

async fn menus(State(lab): State<Arc<Lab>>) -> Json<Value> {
    let mut menus = catalogue(&lab.stories);
    // A string, because JavaScript's numbers cannot hold every seed.
    menus["start"] = json!({ "story": lab.start, "seed": lab.seed.to_string() });
    Json(menus)
}

async fn table(State(lab): State<Arc<Lab>>, Query(link): Query<Link>) -> Answer {
    let experiment = lab.experiment(&link)?;
    let runs = play_all(&experiment, experiment.story.protocols()).map_err(bad_request)?;
    Ok(Json(json!(Table::new(&experiment, &runs))))
}

async fn one_run(State(lab): State<Arc<Lab>>, Query(link): Query<Link>) -> Answer {
    let protocol = Protocol::find(link.protocol.as_deref().unwrap_or_default()).map_err(bad_request)?;
    let edits: Vec<_> =
        link.edits.split_terminator('_').map(str::parse).collect::<Result<_, _>>().map_err(bad_request)?;
    if edits.len() > MAX_EDITS {
        return Err(bad_request(format!("a run has at most {MAX_EDITS} edits")));
    }
    let experiment = Experiment { after: link.after, edits, ..lab.experiment(&link)? };
    let Run { report, trace } = experiment.play(protocol).map_err(bad_request)?;
    let mut answer = drawn(print::caption(experiment.story, &report), &trace);
    answer["report"] = json!(report);
    Ok(Json(answer))
}

async fn mistake(Query(link): Query<Link>) -> Answer {
    let name = link.mistake.unwrap_or_default();
    let finding = mistakes().find(|(check, _)| check.name == name).map(|(check, _)| check.run());
    let answer = finding.as_ref().and_then(|it| Some(drawn(print::finding_caption(it), it.trace.as_ref()?)));
    answer.map(Json).ok_or_else(|| bad_request(format!("there is no famous mistake called '{name}'")))
}

fn drawn(caption: String, trace: &Trace) -> Value {
    json!({ "svg": diagram::svg(&[(caption, trace)]), "trace": trace })
}
