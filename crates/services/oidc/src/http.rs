//! Requests to a provider, bounded in time and size.

use api_json::lenient::{self, Tree};
use outbound::{LazyClient, with_causes, with_proxy};
use reqwest::header::ACCEPT;
use reqwest::{Client, RequestBuilder, StatusCode};
use serde_json::Value;
use std::time::Duration;
use url::Url;

const TIMEOUT: Duration = Duration::from_secs(5);
const MAX_RESPONSE_BYTES: usize = 1 << 20;

/// The HTTP client for providers.
#[derive(Debug, Default)]
pub struct Http(LazyClient);

/// A provider's response.
pub struct Answer {
    pub status: StatusCode,
    /// `null` if it is not JSON.
    pub body: Value,
}

impl Http {
    pub fn client(&self) -> Result<&Client, String> {
        self.0.get(TIMEOUT)
    }

    /// The JSON object at `url`.
    pub async fn get(&self, url: &str) -> Result<Value, String> {
        let target = Url::parse(url).map_err(|error| format!("{url}: {error}"))?;
        let why = match send(self.client()?.get(url)).await? {
            Answer { status: StatusCode::OK, body } if body.is_object() => return Ok(body),
            Answer { status: StatusCode::OK, .. } => format!("{url} has no JSON object"),
            Answer { status, .. } => format!("{url} answers {status}"),
        };
        Err(with_proxy(why, &target))
    }
}

pub async fn send(request: RequestBuilder) -> Result<Answer, String> {
    let mut response = request.header(ACCEPT, "application/json").send().await.map_err(|error| explain(&error))?;

    let body = outbound::body(&mut response, MAX_RESPONSE_BYTES).await.map_err(|error| explain(&error))?;
    let body =
        body.ok_or_else(|| format!("the response of {} has more than {MAX_RESPONSE_BYTES} bytes", response.url()))?;
    Ok(Answer {
        status: response.status(),
        body: serde_json::from_slice::<Tree>(lenient::trim(&body)).unwrap_or_default().0,
    })
}

fn explain(error: &reqwest::Error) -> String {
    match error.url() {
        Some(target) => with_proxy(with_causes(error), target),
        None => with_causes(error),
    }
}
