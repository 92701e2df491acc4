//! The words for each way in which a reader may reject what a writer wrote.

use serde_json::Value;

use super::graph::Kind;
use super::values::{Types, canonical, short};
use super::writer::Part;
use crate::{Problem, Role};

const LENIENT: &str = "set compatibilityPolicy to LENIENT";

/// Builds the messages for incompatibilities between two JSON Schemas, given the role of the new schema. The paths in
/// them are relative to the schemas being compared.
#[derive(Clone, Copy)]
pub(super) struct Words(pub Role);

impl Words {
    pub(super) fn types(self, written: Types, read: Types) -> Problem {
        let what =
            format!("the {} schema allows {written}, and the {} one allows {read}", self.writer(), self.reader());
        self.problem(what, format!("allow {} too", written - read), format!("allow only what the old one does: {read}"))
    }

    pub(super) fn value(self, value: &Value) -> Problem {
        let value = short(&canonical(value));
        let what = format!("the {} schema allows {value}, and the {} one does not", self.writer(), self.reader());
        self.problem(what, format!("allow {value}"), format!("do not allow {value}"))
    }

    /// Describes a rule of the reader that does not follow from the writer's rules, of which `similar` comes closest.
    pub(super) fn rule(self, kind: &Kind, similar: Option<&Kind>) -> Problem {
        let reader = self.reader();
        let writer = self.writer();
        let read = kind.to_string();
        let written = similar.map(Kind::to_string);
        match written {
            None => {
                let what = format!("the {reader} schema has {read}, and the {writer} one does not");
                self.problem(what, format!("remove {read}"), format!("add {read} as in the old schema"))
            }
            Some(written) if written == read => {
                let what = format!("with {read}, the {reader} schema may reject values that the {writer} one allows");
                let advice = format!("write {read} as in the old schema");
                self.problem(what, format!("remove {read}, or write it as in the old schema"), advice)
            }
            Some(written) => {
                let what = format!("the {reader} schema has {read}, and the {writer} one has {written}");
                self.problem(what, format!("go back to {written}, or remove it"), format!("go back to {read}"))
            }
        }
    }

    pub(super) fn required(self, name: &str) -> Problem {
        let what =
            format!("the {} schema requires the property, and the {} one does not", self.reader(), self.writer());
        let problem = self.problem(what, "take it out of required, or give it a default", "add it to required");
        Problem { path: path(Part::Property(name)), ..problem }
    }

    /// Describes a property that only the reader names, while the writer allows any value there.
    pub(super) fn property_of_open_object(self) -> Problem {
        let (what, advice) = match self.0 {
            Role::Reader => (
                "the new schema adds the property to an open object, so old records may have any value under its name",
                format!(
                    "{LENIENT}, or close the object with \"additionalProperties\": false from the first version on"
                ),
            ),
            Role::Writer => (
                "the new schema removes the property from an open object, so new records may have any value under its name",
                format!("keep the property, close the object with \"additionalProperties\": false, or {LENIENT}"),
            ),
        };
        Problem { path: String::new(), what: what.to_owned(), advice }
    }

    /// Describes a property or item that the writer may write, and the reader forbids.
    pub(super) fn closed(self, part: Part<'_>) -> Problem {
        let (noun, for_reader, for_writer) = match part {
            Part::Property(_) => ("the property", "keep the property", "leave the property out"),
            Part::Unnamed(_) => {
                ("other properties", "allow them as the old schema does", "forbid them as the old schema does")
            }
            Part::Item(_) => ("items here", "allow them as the old schema does", "forbid them as the old schema does"),
        };
        let what = format!("the {} schema allows {noun}, and the {} one does not", self.writer(), self.reader());
        self.problem(what, for_reader, for_writer)
    }

    pub(super) fn or_lenient(problem: Problem) -> Problem {
        if problem.advice.contains(LENIENT) {
            return problem;
        }
        Problem { advice: format!("{}, or {LENIENT}", problem.advice), ..problem }
    }

    pub(super) fn no_branch(self, kind: &Kind, types: Types) -> Problem {
        let reader = self.reader();
        let writer = self.writer();
        let what =
            format!("no branch of {kind} in the {reader} schema takes all that the {writer} one allows as {types}");
        self.problem(
            what,
            "keep a branch for it as the old schema has it",
            "allow only what one of the old branches allows",
        )
    }

    /// Describes a value that may fit two branches of the reader's `oneOf`. The branches count from 0.
    pub(super) fn overlap(self, branch: usize, other: usize) -> Problem {
        let reader = self.reader();
        let writer = self.writer();
        let first = branch.min(other) + 1;
        let second = branch.max(other) + 1;
        let what = format!(
            "a value of the {writer} schema may fit both branch {first} and branch {second} of oneOf in the {reader} one"
        );
        Words::or_lenient(self.problem(what, "use anyOf", "keep oneOf with these branches as in the old schema"))
    }

    fn problem(self, what: String, for_reader: impl Into<String>, for_writer: impl Into<String>) -> Problem {
        let advice = if self.0 == Role::Reader { for_reader.into() } else { for_writer.into() };
        Problem { path: String::new(), what, advice }
    }

    fn reader(self) -> &'static str {
        if self.0 == Role::Reader { "new" } else { "old" }
    }

    fn writer(self) -> &'static str {
        if self.0 == Role::Reader { "old" } else { "new" }
    }
}

pub(super) fn path(part: Part<'_>) -> String {
    match part {
        Part::Property(name) => format!(".{}", short(name).escape_debug()),
        Part::Unnamed(_) => ".*".to_owned(),
        Part::Item(index) => format!("[{index}]"),
    }
}
