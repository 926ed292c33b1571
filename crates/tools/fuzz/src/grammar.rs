//! Generates MessagePack values from the lists in `shard/formats`.
//!
//! A test of `shard` keeps those lists complete, so a new message is fuzzed without a change here, and no type needs a generator.

use crate::random::Random;
use rmp::encode;
use std::collections::BTreeMap;
use std::fs;
use std::sync::LazyLock;

const FORMATS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../engine/shard/formats");
/// Below this depth, lists are empty and options are absent, which keeps values small.
const MAX_DEPTH: usize = 12;
/// Enough levels of a recursive type to overflow the stack of a decoder that does not count them.
const DEEP_NESTING: usize = 30_000;
/// Most are valid as the name of a player and of a region.
const STRINGS: [&str; 10] = ["a", "b", "sid", "sid", "scrat", "scrat", "manny", "europe", "", "Zoë\u{301}\0 🦣"];
/// The values of documents and lines.
pub const JSON_VALUES: [&str; 8] = [
    "null",
    "1",
    r#""hello""#,
    r#"{"a":1}"#,
    r#"{"a":9007199254740991,"b":2.0,"a":5}"#,
    r#"{"text":"Zoë \"\ud83e\udda3\"\n"}"#,
    "[true,-0.10e+2,[]]",
    "{}",
];
const IN_MEMORY: &str = "a Vec takes every write";

static TYPES: LazyLock<BTreeMap<String, Definition>> = LazyLock::new(|| {
    let lists = (1..).map_while(|level| fs::read_to_string(format!("{FORMATS}/{level}.txt")).ok());
    let mut types = BTreeMap::new();
    for list in lists {
        list.lines().for_each(|line| define(&mut types, line));
    }
    assert!(!types.is_empty(), "no formats in {FORMATS}");
    types
});

/// A random value of a type in the notation of the lists, such as `[Request]`. It may violate constraints that the lists do not state.
pub fn value(random: &mut Random, shape: &str) -> Vec<u8> {
    let mut writer = Writer { random, bytes: Vec::new(), is_json: false };
    writer.shape(&Parser(shape).shape(), 0);
    writer.bytes
}

enum Shape {
    Named(String),
    Option(Box<Self>),
    List(Box<Self>),
    Array(Box<Self>, usize),
    Map(Box<Self>, Box<Self>),
    Tuple(Vec<Self>),
}

/// A struct, or the content of a variant.
#[derive(Default)]
struct Content {
    /// The fields, with their names if they have any.
    fields: Vec<(String, Shape)>,
    /// The number of trailing fields that may be omitted.
    optional: usize,
    form: Form,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Form {
    #[default]
    Unit,
    Newtype,
    Array,
    Map,
}

/// The variants by name. A struct has one, whose name is empty.
type Definition = BTreeMap<String, Content>;

fn define(types: &mut BTreeMap<String, Definition>, line: &str) {
    let mut parser = Parser(line);
    let name = parser.word();
    let variant = if parser.eat("::") { parser.word() } else { String::new() };
    let content = types.entry(name).or_default().entry(variant).or_default();
    if parser.eat("[") {
        parser.word();
        parser.expect("]");
        content.fields.push(parser.field());
        (content.optional, content.form) = (content.optional + 1, Form::Array);
    } else if parser.eat("{") {
        // Only a struct that is encoded as a map has a line for each field.
        content.form = if content.fields.is_empty() { Form::Array } else { Form::Map };
        content.fields.extend(parser.list("}", Parser::field));
    } else if parser.eat("(") {
        content.fields = parser.list(")", |parser| (String::new(), parser.shape()));
        content.form = if content.fields.len() == 1 { Form::Newtype } else { Form::Array };
    }
    assert!(parser.0.is_empty(), "cannot parse the format `{line}`");
}

/// The rest of a line.
struct Parser<'a>(&'a str);

impl Parser<'_> {
    fn eat(&mut self, token: &str) -> bool {
        self.0.trim_start().strip_prefix(token).map(|rest| self.0 = rest).is_some()
    }

    fn expect(&mut self, token: &str) {
        assert!(self.eat(token), "expected `{token}` before `{}`", self.0);
    }

    fn word(&mut self) -> String {
        let text = self.0.trim_start();
        let (word, rest) = text.split_at(text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len()));
        assert!(!word.is_empty(), "expected a word before `{rest}`");
        self.0 = rest;
        word.to_owned()
    }

    fn list<T>(&mut self, end: &str, element: fn(&mut Self) -> T) -> Vec<T> {
        let mut elements = Vec::new();
        while !self.eat(end) {
            elements.push(element(self));
            self.eat(",");
        }
        elements
    }

    fn field(&mut self) -> (String, Shape) {
        let name = self.word();
        self.expect(":");
        (name, self.shape())
    }

    fn shape(&mut self) -> Shape {
        let mut shape = if self.eat("(") {
            Shape::Tuple(self.list(")", Self::shape))
        } else if self.eat("[") {
            let first = Box::new(self.shape());
            let shape = if self.eat("=>") {
                Shape::Map(first, Box::new(self.shape()))
            } else if self.eat(";") {
                Shape::Array(first, self.word().parse().expect("an array's length is a number"))
            } else {
                Shape::List(first)
            };
            self.expect("]");
            shape
        } else {
            Shape::Named(self.word())
        };
        while self.eat("?") {
            shape = Shape::Option(Box::new(shape));
        }
        shape
    }
}

struct Writer<'a> {
    random: &'a mut Random,
    bytes: Vec<u8>,
    /// Whether the current field holds JSON, which the lists call a string.
    is_json: bool,
}

impl Writer<'_> {
    fn shape(&mut self, shape: &Shape, depth: usize) {
        let count = if depth > MAX_DEPTH { 0 } else { *self.random.pick(&[0, 1, 1, 1, 2, 3]) };
        match shape {
            Shape::Named(name) => self.named(name, depth + 1),
            Shape::Option(_) if count == 0 || self.random.one_in(4) => {
                encode::write_nil(&mut self.bytes).expect(IN_MEMORY);
            }
            Shape::Option(inner) => self.shape(inner, depth),
            Shape::List(element) => self.array(&vec![&**element; count], depth + 1),
            Shape::Array(element, len) => self.array(&vec![&**element; *len], depth),
            Shape::Tuple(elements) => self.array(&elements.iter().collect::<Vec<_>>(), depth),
            Shape::Map(key, value) => {
                self.map_header(count);
                for shape in [key, value].repeat(count) {
                    self.shape(shape, depth + 1);
                }
            }
        }
    }

    fn named(&mut self, name: &str, depth: usize) {
        let Self { random, bytes, is_json } = self;
        match name {
            "bool" => encode::write_bool(bytes, random.one_in(2)).expect(IN_MEMORY),
            "u8" | "u16" | "u32" | "u64" => {
                encode::write_uint(bytes, random.number(name[1..].parse().expect("a width"))).expect(IN_MEMORY);
            }
            "i64" => _ = encode::write_sint(bytes, random.number(64).cast_signed()).expect(IN_MEMORY),
            "u128" => encode::write_bin(bytes, &u128::from(random.number(64)).to_be_bytes()).expect(IN_MEMORY),
            "bytes" => encode::write_bin(bytes, &random.bytes(8)).expect(IN_MEMORY),
            "char" => encode::write_str(bytes, random.pick::<&str>(&["x", "🦣"])).expect(IN_MEMORY),
            "str" if *is_json => encode::write_str(bytes, random.pick::<&str>(&JSON_VALUES)).expect(IN_MEMORY),
            "str" => encode::write_str(bytes, random.pick::<&str>(&STRINGS)).expect(IN_MEMORY),
            _ => {
                let variants = TYPES.get(name).unwrap_or_else(|| panic!("no generator for the type {name}"));
                let (variant, content) = variants.iter().nth(random.below(variants.len())).expect("it is in range");
                self.variant(name, variant, content, depth);
            }
        }
    }

    fn variant(&mut self, name: &str, variant: &str, content: &Content, depth: usize) {
        let start = self.bytes.len();
        if !variant.is_empty() {
            if content.form != Form::Unit {
                self.map_header(1);
            }
            encode::write_str(&mut self.bytes, variant).expect(IN_MEMORY);
        }
        let omitted = if self.random.one_in(3) { self.random.below(content.optional + 1) } else { 0 };
        let fields = &content.fields[..content.fields.len() - omitted];
        match content.form {
            Form::Unit | Form::Newtype => {}
            Form::Array => self.array_header(fields.len()),
            Form::Map => self.map_header(fields.len()),
        }
        for (at, (field, shape)) in fields.iter().enumerate() {
            if content.form == Form::Map {
                encode::write_str(&mut self.bytes, field).expect(IN_MEMORY);
            }
            let is_tail_recursive = at + 1 == fields.len() && matches!(shape, Shape::Named(inner) if inner == name);
            if is_tail_recursive && self.random.one_in(4) {
                let levels = self.bytes[start..].repeat(*self.random.pick(&[30, 1_000, DEEP_NESTING]));
                self.bytes.extend(levels);
            }
            self.is_json = field == "value";
            self.shape(shape, depth);
        }
    }

    fn array(&mut self, elements: &[&Shape], depth: usize) {
        self.array_header(elements.len());
        for element in elements {
            self.shape(element, depth);
        }
    }

    fn array_header(&mut self, len: usize) {
        encode::write_array_len(&mut self.bytes, len.try_into().expect("it is short")).expect(IN_MEMORY);
    }

    fn map_header(&mut self, len: usize) {
        encode::write_map_len(&mut self.bytes, len.try_into().expect("it is short")).expect(IN_MEMORY);
    }
}
