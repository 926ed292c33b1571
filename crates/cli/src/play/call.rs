//! `icefarm call`: makes a player's call. Only gateways reach the game server, so this is the one player's command that uses HTTP.

use super::data::parse_value;
use crate::cluster::token::short_lived_token;
use crate::output::{Exit, Failure, stdout, text};
use crate::session::Session;
use clap::Args;
use reqwest::StatusCode;
use serde::Deserialize;
use serde_json::value::RawValue;
use std::time::Duration;
use world::Json;
use world::change::{MAX_CALL_NAME, is_call_name};

/// A gateway answers within 15 s.
const TIMEOUT: Duration = Duration::from_secs(20);
const MAX_ANSWER_BYTES: usize = 64 << 10;

#[derive(Clone, Debug, PartialEq, Args)]
pub struct CallArgs {
    /// The call's name
    #[arg(value_parser = parse_name)]
    name: String,
    /// Its arguments, as JSON
    #[arg(value_name = "JSON", value_parser = parse_value, default_value = "null", allow_negative_numbers = true)]
    arguments: Json,
    /// The call takes effect once for this key
    #[arg(long)]
    key: Option<String>,
    /// The gateway to ask [default: the first node that answers over plain HTTP]
    #[arg(long, value_name = "URL")]
    gateway: Option<reqwest::Url>,
}

/// The members of a gateway's answer that people are shown.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Answer {
    result: Option<Box<RawValue>>,
    reason: Option<String>,
    counter: Option<String>,
    message: Option<String>,
    detail: Option<String>,
}

fn parse_name(text: &str) -> Result<String, String> {
    is_call_name(text)
        .then(|| text.to_owned())
        .ok_or_else(|| format!("write 1 to {MAX_CALL_NAME} letters, digits and -_."))
}

pub async fn run(session: &Session<'_>, args: &CallArgs) -> Result<(), Failure> {
    let player = session.client.player(session.require_player()?.as_str());
    let registered = async { super::command::register(&player?).await };
    registered.await.map_err(|error| session.explain(&format!("call {}", args.name), &error))?;

    let (status, body) = post(session, args).await?;
    let Answer { result, reason, counter, message, detail } = serde_json::from_slice(&body).unwrap_or_default();
    // A game's own values pass through unchanged.
    let json = serde_json::from_slice::<Box<RawValue>>(&body).ok().filter(|_| session.globals.json);
    if status == StatusCode::OK {
        let result = text::printable(result.as_deref().map_or("null", RawValue::get));
        return json.map_or_else(|| stdout::text(&format!("{result}\n")), |json| stdout::json(&json));
    }

    let causes: Vec<String> = [reason, counter, message, detail].into_iter().flatten().collect();
    let cause =
        if causes.is_empty() { format!("the gateway answers {status}") } else { text::printable(&causes.join(": ")) };
    let exit = match status {
        StatusCode::CONFLICT => Exit::Rejected,
        StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => Exit::NotAllowed,
        _ if status.is_client_error() && status != StatusCode::TOO_MANY_REQUESTS => Exit::Usage,
        _ => Exit::Unavailable,
    };
    let failure = Failure::new(exit, format!("call {}: {cause}", args.name));
    match json.filter(|_| exit == Exit::Rejected) {
        Some(json) => stdout::json(&json).and(Err(failure.json_printed())),
        None => Err(failure),
    }
}

/// Tries the gateways in turn. They all get the same key, so the call takes effect once.
async fn post(session: &Session<'_>, args: &CallArgs) -> Result<(StatusCode, Vec<u8>), Failure> {
    let player = session.player.expect("the verb needs a player");
    let token = short_lived_token(session.globals, &session.client, player).await?.to_hex();
    let key = args.key.clone().unwrap_or_else(|| format!("{:032x}", fastrand::u128(..)));
    let http = outbound::client(TIMEOUT).map_err(|error| Failure::cannot("prepare an HTTP request", error))?;

    let of_nodes = || {
        session
            .client
            .known_nodes()
            .into_iter()
            .filter(|node| !node.http.is_empty())
            .map(|node| format!("http://{}", node.http))
    };
    let gateways: Vec<String> = args.gateway.as_ref().map_or_else(|| of_nodes().collect(), |url| vec![url.to_string()]);
    let mut cause = "the profile names no HTTP address".to_owned();
    for gateway in gateways {
        let request = http.post(format!("{}/v1/calls/{}", gateway.trim_end_matches('/'), args.name));
        let request =
            request.bearer_auth(&token).header("idempotency-key", &key).header("content-type", "application/json");
        let exchange = async {
            let mut response = request.body(args.arguments.as_str().to_owned()).send().await?;
            Ok::<_, reqwest::Error>((
                response.status(),
                outbound::body(&mut response, MAX_ANSWER_BYTES).await?.unwrap_or_default(),
            ))
        };
        match exchange.await {
            Ok(answer) => return Ok(answer),
            Err(error) => cause = outbound::with_causes(&error),
        }
    }
    Err(Failure::new(Exit::Unavailable, format!("call {}: no gateway answers: {cause}", args.name))
        .hint(format!("name one with --gateway URL, and repeat the call with --key {}", text::quoted(&key))))
}
