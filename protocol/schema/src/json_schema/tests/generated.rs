//! Generated schemas and values, with the `jsonschema` crate as the oracle.

use highwater_protocol::random::Random;
use serde_json::{Value, json};

use crate::{Checks, Format, Policy, Role, Schema, Steps};

const SEEDS: u64 = 300;
const NAMES: [&str; 3] = ["a", "b", "ab"];
const PATTERNS: [&str; 3] = ["^a", "^b", "b$"];
const TYPES: [&str; 7] = ["object", "array", "string", "number", "integer", "boolean", "null"];

struct Generator {
    random: Random,
    /// The number of random draws so far. Two generators that differ in only one draw make similar schemas.
    draws: u64,
    changed_draw: u64,
}

impl Generator {
    fn below(&mut self, bound: usize) -> usize {
        self.draws += 1;
        (self.random.index(bound) + usize::from(self.draws == self.changed_draw)) % bound
    }

    fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())]
    }

    fn value(&mut self, depth: usize) -> Value {
        match self.below(if depth == 0 { 5 } else { 10 }) {
            0 => json!(self.pick(&[None, Some(true), Some(false)])),
            1 | 2 => json!(self.below(5)),
            3 => json!(self.pick(&[0.5, 1.5, -1.0])),
            4 => json!(self.pick(&["", "a", "b", "ab", "abc"])),
            5 | 6 => (0..self.below(4)).map(|_| self.value(depth - 1)).collect(),
            _ => (0..self.below(4)).map(|_| (self.pick(&["a", "b", "ab", "c", "ac"]), self.value(depth - 1))).collect(),
        }
    }

    fn pattern(&mut self, depth: usize) -> String {
        let mut pattern = String::new();
        for _ in 0..=self.below(3) {
            let times = self.pick(&["", "", "?", "*", "+?", "{2}", "{1,2}"]);
            pattern += &match self.below(if depth == 0 { 3 } else { 6 }) {
                0 => self.pick(&["^", "$", "(?<=a)", "(?<!é)", "ab"]).to_owned(),
                1 | 2 => self.pick(&["a", "b", "é", ".", "[^a]", r"\w", "[(?=]"]).to_owned() + times,
                3 => format!("{}{})", self.pick(&["(?=", "(?!"]), self.pattern(depth - 1)),
                _ => format!("(?:{}|b{}){times}", self.pattern(depth - 1), self.pattern(depth - 1)),
            };
        }
        pattern
    }

    fn schemas(&mut self, depth: usize) -> Value {
        (0..=self.below(3)).map(|_| self.schema(depth)).collect()
    }

    fn schema(&mut self, depth: usize) -> Value {
        let mut schema = json!({});
        match self.below(12) {
            0 => return json!(self.below(2) == 0),
            1 if depth < 2 => return json!({"$ref": "#"}),
            _ => {}
        }
        for _ in 0..=self.below(3) {
            // Each keyword has its own seed, so a change in one leaves the others alone.
            let after = Random(self.random.draw());
            let (keyword, value) = if depth == 0 || self.below(3) == 0 { self.plain() } else { self.nested(depth - 1) };
            if keyword == "if" {
                schema[self.pick(&["then", "else"])] = self.schema(depth - 1);
            }
            schema[keyword] = value;
            self.random = after;
        }
        schema
    }

    fn plain(&mut self) -> (&'static str, Value) {
        let numbers = ["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "minContains", "maxContains"];
        let lengths = ["minLength", "maxLength", "minItems", "maxItems", "minProperties", "maxProperties"];
        match self.below(13) {
            0..=2 => ("type", json!(self.pick(&TYPES))),
            3 => ("type", json!([self.pick(&TYPES[..3]), self.pick(&TYPES[3..])])),
            4 => ("const", self.value(1)),
            5 => ("enum", json!([self.value(0), [self.value(0)], "c"])),
            6 => (self.pick(&numbers), json!(self.below(4))),
            7 => (self.pick(&lengths), json!(self.below(3))),
            8 => ("multipleOf", json!(self.pick(&[0.5, 1.0, 2.0, 4.0]))),
            9 => ("pattern", json!(self.pick(&PATTERNS))),
            10 => ("uniqueItems", json!(self.below(2) == 0)),
            11 => ("dependentRequired", json!({self.pick(&NAMES): [self.pick(&NAMES)]})),
            _ => ("required", json!([self.pick(&NAMES)])),
        }
    }

    fn nested(&mut self, depth: usize) -> (&'static str, Value) {
        let for_objects = ["additionalProperties", "unevaluatedProperties", "propertyNames"];
        match self.below(11) {
            0 | 1 => ("properties", (0..=self.below(2)).map(|_| (self.pick(&NAMES), self.schema(depth))).collect()),
            2 => {
                ("patternProperties", (0..=self.below(2)).map(|_| (self.pick(&PATTERNS), self.schema(depth))).collect())
            }
            3 => (self.pick(&for_objects), self.schema(depth)),
            4 => (self.pick(&["additionalProperties", "unevaluatedProperties", "unevaluatedItems"]), json!(false)),
            5 => (self.pick(&["items", "unevaluatedItems", "contains"]), self.schema(depth)),
            6 => (self.pick(&["not", "if"]), self.schema(depth)),
            7 => ("dependentSchemas", json!({self.pick(&NAMES): self.schema(depth)})),
            _ => (self.pick(&["allOf", "anyOf", "oneOf", "prefixItems"]), self.schemas(depth)),
        }
    }
}

/// Our schema, and the oracle's verdict on each value, which must be ours too. `None` if `$ref` leads in a circle.
fn validate_with_both(mut json: Value, values: &[Value]) -> Option<(Value, Schema, Vec<bool>)> {
    if json.is_object() {
        json["$schema"] = json!("https://json-schema.org/draft/2020-12/schema");
    }
    let schema = match Schema::parse(Format::Json, &json.to_string(), &[], Checks::All) {
        Err(error) if error.message.contains("circle") => return None,
        schema => schema.unwrap(),
    };
    let oracle = jsonschema::validator_for(&json).unwrap();
    let verdicts: Vec<_> = values.iter().map(|value| oracle.is_valid(value)).collect();
    for (value, is_valid) in values.iter().zip(&verdicts) {
        let ours = schema.validate(value.to_string().as_bytes());
        assert_eq!(ours.is_ok(), *is_valid, "{json} and {value}: {ours:?}");
    }
    Some((json, schema, verdicts))
}

#[test]
fn a_compatible_reader_accepts_all_that_the_writer_accepts() {
    let (mut compatible, mut incompatible) = (0, 0);
    for seed in 0..SEEDS {
        let generator = |changed_draw| Generator { random: Random(seed), draws: 0, changed_draw };
        let mut first = generator(0);
        let mut texts = vec![first.schema(2)];
        texts.extend([0; 3].map(|_| generator(1 + first.random.below(first.draws)).schema(2)));
        let values: Vec<_> = (0..60).map(|_| first.value(2)).collect();
        let schemas: Vec<_> = texts.into_iter().filter_map(|json| validate_with_both(json, &values)).collect();

        for (writer_json, writer, written) in &schemas {
            for (reader_json, reader, read) in &schemas {
                let problems = reader.compare(writer, Role::Reader, Policy::Strict, &mut Steps::default()).unwrap();
                if !problems.is_empty() {
                    assert_ne!(writer_json, reader_json, "seed {seed}: {problems:?}");
                    incompatible += 1;
                    continue;
                }
                let lost = (0..values.len()).find(|index| written[*index] && !read[*index]).map(|index| &values[index]);
                assert_eq!(lost, None, "seed {seed}: {reader_json} does not read {writer_json}");
                compatible += u64::from(writer_json != reader_json);
            }
        }
    }
    assert!(compatible > SEEDS && incompatible > SEEDS, "{compatible} compatible, {incompatible} incompatible");
}

#[test]
fn patterns_match_what_the_oracle_matches() {
    for seed in 0..SEEDS / 3 {
        let mut generator = Generator { random: Random(seed), draws: 0, changed_draw: 0 };
        let schema = json!({"pattern": generator.pattern(2)});
        let mut text = |length| (0..length % 7).map(|_| generator.pick(&["a", "a", "b", "é", " "])).collect::<String>();
        let values: Vec<_> = (0..30).map(|length| json!(text(length))).collect();
        assert!(validate_with_both(schema, &values).is_some());
    }
}
