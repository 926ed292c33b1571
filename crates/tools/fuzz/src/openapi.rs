//! Generates HTTP requests from the gateway's OpenAPI document, so that a new route is fuzzed without a change here.

use crate::grammar::JSON_VALUES;
use crate::random::Random;
use serde_json::{Map, Value, json};
use std::sync::LazyLock;

static DOCUMENT: LazyLock<Value> =
    LazyLock::new(|| serde_json::from_str(gateway::document()).expect("the document is JSON"));

/// A request that follows the document. It may violate constraints that the document does not state.
pub struct Request {
    pub method: String,
    pub target: String,
    pub body: String,
    pub is_for_services: bool,
}

pub fn request(random: &mut Random) -> Request {
    let (path, methods) = member(random, &DOCUMENT["paths"]);
    let (method, operation) = member(random, methods);
    let (mut path, mut query) = (path.clone(), Vec::new());
    for parameter in operation["parameters"].as_array().into_iter().flatten() {
        let name = parameter["name"].as_str().unwrap_or_default();
        let text = value(random, name, &parameter["schema"]).to_string().replace(['"', '[', ']'], "");
        if parameter["in"] == "path" {
            path = path.replace(&format!("{{{name}}}"), &text);
        } else if parameter["in"] == "query" && (parameter["required"] == true || random.one_in(4)) {
            query.push(format!("{name}={text}"));
        }
    }

    let schema = operation.pointer("/requestBody/content/application~1json/schema");
    Request {
        method: method.to_uppercase(),
        target: if query.is_empty() { path } else { format!("{path}?{}", query.join("&")) },
        body: schema.map(|schema| value(random, "", schema).to_string()).unwrap_or_default(),
        is_for_services: operation["tags"][0] == "services",
    }
}

fn member<'a>(random: &mut Random, object: &'a Value) -> (&'a String, &'a Value) {
    *random.pick(&object.as_object().into_iter().flatten().collect::<Vec<_>>())
}

/// A value for the parameter or the member `name`.
fn value(random: &mut Random, name: &str, schema: &Value) -> Value {
    if let Some(target) = schema["$ref"].as_str().and_then(|reference| DOCUMENT.pointer(&reference[1..])) {
        return value(random, name, target);
    }
    if let Some(choices) = schema["enum"].as_array() {
        return random.pick(choices).clone();
    }
    if let Some(choices) = ["oneOf", "anyOf", "allOf"].iter().find_map(|key| schema[key].as_array()) {
        let choice = random.pick(choices);
        return value(random, name, choice);
    }

    match schema["type"].as_str().or(schema["type"][0].as_str()) {
        Some("boolean") => random.one_in(2).into(),
        Some("integer" | "number") if matches!(name, "y" | "cx" | "cy") && !random.one_in(4) => 0.into(),
        Some("integer" | "number") => random.number(64).into(),
        Some("string") => (*random.pick(words(name))).into(),
        Some("array") => {
            let count = schema["minItems"].as_u64().unwrap_or(1) + u64::from(random.one_in(8));
            (0..count).map(|_| value(random, name, &schema["items"])).collect()
        }
        Some("object") if schema["additionalProperties"].is_object() => {
            json!({ *random.pick(words("")): value(random, name, &schema["additionalProperties"]) })
        }
        Some("object") => {
            let mut members = Map::new();
            for (name, member) in schema["properties"].as_object().into_iter().flatten() {
                if schema["required"].as_array().is_some_and(|all| all.contains(&json!(name))) || random.one_in(2) {
                    members.insert(name.clone(), value(random, name, member));
                }
            }
            members.into()
        }
        _ => serde_json::from_str(random.pick::<&str>(&JSON_VALUES)).expect("it is JSON"),
    }
}

/// The strings that make sense as `name` in the fuzzer's world.
fn words(name: &str) -> &'static [&'static str] {
    match name {
        "name" | "player" | "with" | "owner" | "readers" => &["sid", "sid", "scrat", "manny", "a"],
        "read" => &["strong", "session", "eventual", "bounded:500", "prefix"],
        "sla" => &["strong@20ms=1,eventual@2s=0.2"],
        "trade" => &["sid-1", "sid-2", "scrat-1"],
        _ => &["a", "a", "b", "sid", "scrat", "1", "1h"],
    }
}
