//! Compares `anyOf` and `oneOf`.

use super::{Comparison, Mode, Problems};
use crate::json_schema::graph::{Kind, Rule, Subschema};
use crate::json_schema::values::Types;
use crate::json_schema::writer::Writer;
use crate::{Problem, SchemaError};

impl<'a> Comparison<'a, '_> {
    /// Repeats the compatibility check for each branch of a union in the writer's schema. Returns `problems` if there
    /// is no union.
    pub(super) fn each_branch_of_writer(
        &mut self,
        writer: &Writer<'a>,
        reader: Subschema<'a>,
        mode: Mode,
        problems: Vec<Problem>,
    ) -> Problems {
        let Some(union) = writer.open_union() else { return Ok(problems) };
        for branch in 0..union.1.schemas.len() {
            let chosen = writer.choose(union, branch, self.steps)?;
            let problems = self.check(&chosen, reader, mode)?;
            // To go on would try each combination of the branches of several unions.
            if !problems.is_empty() {
                return Ok(problems);
            }
        }
        Ok(Vec::new())
    }

    /// Checks the writer against an `anyOf` or `oneOf` of the reader. Each of the writer's types may take another
    /// branch.
    pub(super) fn union(&mut self, writer: &Writer<'a>, reader: Subschema<'a>, rule: &'a Rule, mode: Mode) -> Problems {
        if self.has_same_union(writer, reader, rule)? {
            return Ok(Vec::new());
        }
        if writer.open_union().is_some() {
            return self.each_branch_of_writer(writer, reader, mode, Vec::new());
        }
        let branches: Vec<_> = rule.schemas.iter().map(|id| reader.at(*id)).collect();
        let allowed = branches.iter().fold(Types::NONE, |types, branch| types | branch.node.types);
        let mut problems = Vec::new();
        if writer.types - allowed != Types::NONE {
            problems.push(self.words.types(writer.types, allowed));
        }
        for types in (writer.types & allowed).each() {
            self.steps.take(branches.len())?;
            problems.extend(self.union_of_one_type(&writer.only(types), reader, &rule.kind, &branches, mode)?);
        }
        Ok(problems)
    }

    fn has_same_union(&mut self, writer: &Writer<'a>, reader: Subschema<'a>, rule: &Rule) -> Result<bool, SchemaError> {
        for (schema, own) in writer.rules().filter(|(_, own)| own.kind == rule.kind) {
            let mut is_same = own.schemas.len() == rule.schemas.len();
            for (own, id) in own.schemas.iter().zip(&rule.schemas) {
                is_same = is_same && self.same.holds(schema.at(*own), reader.at(*id), self.steps)?;
            }
            if is_same {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn union_of_one_type(
        &mut self,
        writer: &Writer<'a>,
        reader: Subschema<'a>,
        kind: &Kind,
        branches: &[Subschema<'a>],
        mode: Mode,
    ) -> Problems {
        if let Some(problems) = self.each_value(writer, reader)? {
            return Ok(problems);
        }
        let fitting = match self.find_branch(writer, kind, branches, mode)? {
            Ok(fitting) => fitting,
            Err(problems) => return Ok(problems),
        };
        if *kind == Kind::OneOf && mode != Mode::Lenient {
            for (index, other) in branches.iter().enumerate().filter(|(index, _)| *index != fitting) {
                if !self.never_takes(writer, *other, index)? {
                    return Ok(vec![self.words.overlap(fitting, index)]);
                }
            }
        }
        Ok(Vec::new())
    }

    /// Finds a branch of the reader's union that accepts all values of the writer. Returns its index, or the problems
    /// that explain why there is none.
    fn find_branch(
        &mut self,
        writer: &Writer<'a>,
        kind: &Kind,
        branches: &[Subschema<'a>],
        mode: Mode,
    ) -> Result<Result<usize, Vec<Problem>>, SchemaError> {
        let mut candidates: Vec<_> =
            (0..branches.len()).filter(|index| branches[*index].node.types.overlaps(writer.types)).collect();
        // A branch usually stays where it was.
        let usual = writer.choices.last().map(|choice| choice.branch);
        candidates.sort_by_key(|index| Some(*index) != usual);

        let mut closest = Vec::new();
        for &index in &candidates {
            if self.has_same(writer, branches[index])? {
                return Ok(Ok(index));
            }
            if candidates.len() == 1 || !writer.excludes(branches[index], self.steps)? {
                let problems = self.check(writer, branches[index], mode)?;
                if problems.is_empty() {
                    return Ok(Ok(index));
                }
                closest.push(problems);
            }
        }

        let problems =
            if closest.len() == 1 { closest.remove(0) } else { vec![self.words.no_branch(kind, writer.types)] };
        Ok(Err(problems))
    }

    /// Whether no value of the writer fits the reader's branch at `index`.
    fn never_takes(&mut self, writer: &Writer<'a>, branch: Subschema<'a>, index: usize) -> Result<bool, SchemaError> {
        // A value that takes one branch of the writer's `oneOf` fits none of the others.
        let mut unions = Vec::new();
        for choice in writer.choices.iter().filter(|choice| choice.is_one_of) {
            let rule =
                choice.schema.node.rules.iter().find(|rule| rule.kind == Kind::OneOf).expect("it was chosen from");
            if index != choice.branch
                && let Some(id) = rule.schemas.get(index)
                && self.same.holds(choice.schema.at(*id), branch, self.steps)?
            {
                return Ok(true);
            }
            unions.push((choice, rule));
        }
        if writer.excludes(branch, self.steps)? {
            return Ok(true);
        }
        for (choice, rule) in unions {
            for (_, id) in rule.schemas.iter().enumerate().filter(|(own, _)| *own != choice.branch) {
                if self.is_subset(branch, choice.schema.at(*id))? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}
