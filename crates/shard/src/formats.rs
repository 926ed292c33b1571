//! Checks every MessagePack format that nodes store or send against the formats of earlier releases.
//!
//! `formats/N.txt` lists the formats of feature level N, one line per struct and per enum variant. Structs are encoded as arrays and
//! variants by name, so a changed or missing line means unreadable data, or a message that an older program drops. A new line belongs
//! in the list of the newest level (the test prints it), and its `since` must name that level, so that no node writes it too early. The
//! list of a released level never changes.

use crate::checkpoint::Head;
use crate::exactly_once::ClientRecord;
use crate::log::{Batch, Item};
use serde::Deserialize;
use serde_reflection::{ContainerFormat, Format, Named, Samples, Tracer, TracerConfig, VariantFormat};
use std::collections::BTreeSet;
use world::FeatureLevel;

/// Structs that are encoded as maps, and may therefore gain fields.
const NAMED: [&str; 2] = ["Hello", "Welcome"];
/// Structs that carry a version number, and may gain trailing fields.
const VERSIONED: [&str; 1] = ["Head"];

/// Structs and variants that have gained trailing fields, with their original field count. The new fields are omitted at their
/// defaults, so that the first release can still read such values.
const EXTENDED: [(&str, usize); 5] =
    [("Answers", 3), ("Building", 4), ("Report", 3), ("RequestBody::Read", 4), ("Roster", 5)];

/// What each feature level added.
const LEVELS: [(FeatureLevel, &str); 3] = [
    (FeatureLevel::FIRST, include_str!("../formats/1.txt")),
    (FeatureLevel::LEVELLED, include_str!("../formats/2.txt")),
    (FeatureLevel::THIRD, include_str!("../formats/3.txt")),
];

#[test]
fn formats_of_earlier_levels_are_still_read_and_new_formats_have_a_level() {
    let newest = LEVELS.last().expect("there are levels").0;
    assert_eq!(newest, FeatureLevel::NEWEST, "each level has its list");
    let now = lines();
    let listed: BTreeSet<String> = LEVELS.iter().flat_map(|(_, text)| text.lines().map(str::to_owned)).collect();
    let lines = |lines: BTreeSet<String>| lines.into_iter().collect::<Vec<_>>().join("\n");
    let (gone, new) = (lines(&listed - &now), lines(&now - &listed));
    assert!(gone.is_empty(), "these formats were changed or removed, which breaks compatibility:\n{gone}");
    assert!(
        new.is_empty(),
        "unlisted formats; if their `since` is level {newest}, add to formats/{newest}.txt:\n{new}"
    );
}

fn trace<'de, T: Deserialize<'de>>(tracer: &mut Tracer, samples: &'de Samples) {
    tracer.trace_type::<T>(samples).unwrap_or_else(|error| panic!("{}: {error}", std::any::type_name::<T>()));
}

/// The format lines of this program.
fn lines() -> BTreeSet<String> {
    // The smallest values that all our types allow.
    let config = TracerConfig::default()
        .default_string_value("x".into())
        .default_borrowed_str_value("x")
        .default_u8_value(1)
        .default_u16_value(1)
        .default_u32_value(1)
        .default_u64_value(1);
    let (mut tracer, samples) = (Tracer::new(config), Samples::new());
    // The tracer finds all variants of a nested enum only if that enum is also traced on its own.
    trace::<wire::Level>(&mut tracer, &samples);
    trace::<world::Terrain>(&mut tracer, &samples);
    trace::<world::Deed>(&mut tracer, &samples);
    trace::<world::command::EntryKind>(&mut tracer, &samples);
    trace::<world::trade::Odd>(&mut tracer, &samples);
    trace::<world::TradeState>(&mut tracer, &samples);
    trace::<world::Bargain>(&mut tracer, &samples);
    trace::<world::Rejection>(&mut tracer, &samples);
    trace::<world::Outcome>(&mut tracer, &samples);
    trace::<world::Command>(&mut tracer, &samples);
    trace::<world::errand::Site>(&mut tracer, &samples);
    trace::<world::errand::Chore>(&mut tracer, &samples);
    trace::<paxos::quorum::QuorumSpec>(&mut tracer, &samples);
    trace::<paxos::Value>(&mut tracer, &samples);
    trace::<paxos::Message>(&mut tracer, &samples);
    trace::<wire::peer::PeerMessage>(&mut tracer, &samples);
    trace::<wire::Change>(&mut tracer, &samples);
    trace::<wire::peer::ShardChange>(&mut tracer, &samples);
    trace::<wire::Query>(&mut tracer, &samples);
    trace::<wire::Reply>(&mut tracer, &samples);
    trace::<wire::Refusal>(&mut tracer, &samples);
    trace::<wire::UpgradeOrder>(&mut tracer, &samples);
    trace::<placement::directory::Duty>(&mut tracer, &samples);
    trace::<placement::directory::Reason>(&mut tracer, &samples);
    trace::<placement::directory::Ending>(&mut tracer, &samples);
    trace::<placement::directory::Task>(&mut tracer, &samples);
    trace::<placement::homes::Chosen>(&mut tracer, &samples);
    trace::<placement::Seat>(&mut tracer, &samples);
    trace::<placement::Survive>(&mut tracer, &samples);
    trace::<placement::Deciding>(&mut tracer, &samples);
    trace::<wire::PolicySource>(&mut tracer, &samples);
    trace::<wire::PeerRefusal>(&mut tracer, &samples);
    trace::<wire::Order>(&mut tracer, &samples);
    trace::<wire::JobState>(&mut tracer, &samples);
    trace::<wire::DirectoryAsk>(&mut tracer, &samples);
    trace::<wire::DirectoryAnswer>(&mut tracer, &samples);
    trace::<wire::RequestBody>(&mut tracer, &samples);
    trace::<wire::AnswerBody>(&mut tracer, &samples);
    trace::<Item>(&mut tracer, &samples);
    trace::<Head>(&mut tracer, &samples);
    trace::<ClientRecord>(&mut tracer, &samples);
    trace::<Batch>(&mut tracer, &samples);
    trace::<paxos::Configuration>(&mut tracer, &samples);
    trace::<wire::peer::Frame>(&mut tracer, &samples);
    trace::<wire::Hello>(&mut tracer, &samples);
    trace::<wire::Greeting>(&mut tracer, &samples);
    trace::<Vec<wire::Request>>(&mut tracer, &samples);
    trace::<Vec<wire::Answer>>(&mut tracer, &samples);
    let registry = tracer.registry().expect("every nested enum is traced");
    registry.iter().flat_map(|(name, format)| container(name, format)).collect()
}

fn container(name: &str, format: &ContainerFormat) -> Vec<String> {
    match format {
        ContainerFormat::UnitStruct => vec![format!("{name} ()")],
        ContainerFormat::NewTypeStruct(inner) => vec![format!("{name} ({})", shape(inner))],
        ContainerFormat::TupleStruct(parts) => vec![format!("{name} ({})", list(parts))],
        ContainerFormat::Struct(fields) if NAMED.contains(&name) => {
            fields.iter().map(|field| format!("{name} {{ {}: {} }}", field.name, shape(&field.value))).collect()
        }
        ContainerFormat::Struct(fields) if VERSIONED.contains(&name) => {
            let field =
                |(at, field): (usize, &Named<Format>)| format!("{name}[{at}] {}: {}", field.name, shape(&field.value));
            fields.iter().enumerate().map(field).collect()
        }
        ContainerFormat::Struct(parts) => extended(name, parts),
        ContainerFormat::Enum(variants) => {
            let variant = |Named { name: variant, value }: &Named<VariantFormat>| match value {
                VariantFormat::Unit | VariantFormat::Variable(_) => vec![format!("{name}::{variant}")],
                VariantFormat::NewType(inner) => vec![format!("{name}::{variant} ({})", shape(inner))],
                VariantFormat::Tuple(parts) => vec![format!("{name}::{variant} ({})", list(parts))],
                VariantFormat::Struct(parts) => extended(&format!("{name}::{variant}"), parts),
            };
            variants.values().flat_map(variant).collect()
        }
    }
}

/// One line for the original fields of a struct or variant, and one for each added field.
fn extended(name: &str, parts: &[Named<Format>]) -> Vec<String> {
    let first = EXTENDED.iter().find(|(extended, _)| *extended == name).map_or(parts.len(), |(_, first)| *first);
    let added = parts.iter().enumerate().skip(first);
    let added = added.map(|(at, field)| format!("{name}[{at}] {}: {}", field.name, shape(&field.value)));
    std::iter::once(format!("{name} {{ {} }}", fields(&parts[..first]))).chain(added).collect()
}

fn fields(fields: &[Named<Format>]) -> String {
    fields.iter().map(|field| format!("{}: {}", field.name, shape(&field.value))).collect::<Vec<_>>().join(", ")
}

fn list(parts: &[Format]) -> String {
    parts.iter().map(shape).collect::<Vec<_>>().join(", ")
}

fn shape(format: &Format) -> String {
    match format {
        Format::TypeName(name) => name.clone(),
        Format::Option(inner) => format!("{}?", shape(inner)),
        Format::Seq(inner) => format!("[{}]", shape(inner)),
        Format::Map { key, value } => format!("[{} => {}]", shape(key), shape(value)),
        Format::Tuple(parts) => format!("({})", list(parts)),
        Format::TupleArray { content, size } => format!("[{}; {size}]", shape(content)),
        plain => format!("{plain:?}").to_lowercase(),
    }
}
