//! Proves that a reader accepts all that a writer accepts, one rule of the reader at a time. What it cannot prove is a problem.

mod parts;
mod unions;

use std::collections::{HashMap, HashSet};
use std::mem::discriminant;

use super::graph::{Kind, Limit, Rule, Subschema};
use super::problems::Words;
use super::same::Same;
use super::values::{Types, float, is_multiple, order};
use super::writer::{Part, Writer, accepts};
use crate::{Policy, Problem, Role, SchemaError, Steps, limits};

type Problems = Result<Vec<Problem>, SchemaError>;

/// Which incompatible changes a comparison tolerates.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Mode {
    /// Tolerates no incompatible change. This is used for conditions such as `if`, where a subschema that accepts more
    /// values can make the whole schema reject more.
    Exact,
    /// A property with a default may become required.
    Strict,
    /// A property with a default may become required, properties may come and go, and the branches of `oneOf` may
    /// overlap.
    Lenient,
}

/// The claim that the reader's schema accepts all values of the writer's schema.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Claim<'a> {
    writer: Writer<'a>,
    reader: Subschema<'a>,
    mode: Mode,
}

struct Comparison<'a, 's> {
    words: Words,
    steps: &'s mut Steps,
    same: Same<'a>,
    /// The problems found for each claim, as a memo. A claim has none while it is being checked, which terminates the
    /// recursion for recursive types.
    verdicts: HashMap<Claim<'a>, Vec<Problem>>,
    /// The claims that are assumed to hold so far, oldest first. Each may depend on earlier claims that are still being
    /// checked.
    assumed: Vec<Claim<'a>>,
    depth: usize,
}

pub(super) fn compare(
    writer: Subschema<'_>,
    reader: Subschema<'_>,
    role: Role,
    policy: Policy,
    steps: &mut Steps,
) -> Problems {
    let writer = Writer::any(Types::ALL).and(&[writer], steps)?;
    let mode = if policy == Policy::Strict { Mode::Strict } else { Mode::Lenient };
    let mut comparison = Comparison {
        words: Words(role),
        steps,
        same: Same::default(),
        verdicts: HashMap::new(),
        assumed: Vec::new(),
        depth: 0,
    };

    let problems = comparison.check(&writer, reader, mode)?;
    Ok(within("$", problems))
}

fn within(path: &str, mut problems: Vec<Problem>) -> Vec<Problem> {
    for problem in &mut problems {
        problem.path.insert_str(0, path);
    }
    problems
}

impl<'a> Comparison<'a, '_> {
    fn check(&mut self, writer: &Writer<'a>, reader: Subschema<'a>, mode: Mode) -> Problems {
        self.steps.take(writer.steps())?;
        if writer.types == Types::NONE || reader.accepts_all() || self.has_same(writer, reader)? {
            return Ok(Vec::new());
        }
        let claim = Claim { writer: writer.clone(), reader, mode };
        let problems = match self.verdicts.get(&claim) {
            Some(problems) => problems.clone(),
            None => self.assume_and_prove(claim)?,
        };
        let bytes: usize =
            problems.iter().map(|problem| problem.path.len() + problem.what.len() + problem.advice.len()).sum();
        self.steps.take(bytes / 8)?;
        Ok(problems)
    }

    fn holds(&mut self, writer: &Writer<'a>, reader: Subschema<'a>, mode: Mode) -> Result<bool, SchemaError> {
        Ok(self.check(writer, reader, mode)?.is_empty())
    }

    fn is_subset(&mut self, subset: Subschema<'a>, other: Subschema<'a>) -> Result<bool, SchemaError> {
        let writer = Writer::any(Types::ALL).and(&[subset], self.steps)?;
        self.holds(&writer, other, Mode::Exact)
    }

    fn has_same(&mut self, writer: &Writer<'a>, reader: Subschema<'a>) -> Result<bool, SchemaError> {
        for schema in &writer.schemas {
            if self.same.holds(*schema, reader, self.steps)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn assume_and_prove(&mut self, claim: Claim<'a>) -> Problems {
        if self.depth == limits::COMPARISON_DEPTH {
            let limit = limits::COMPARISON_DEPTH;
            return Err(SchemaError::new(format!(
                "comparing the schemas leads through more than {limit} subschemas within each other; make them flatter"
            )));
        }
        // The steps also stand for the memory of the claim.
        self.steps.take(32)?;
        let earlier = self.assumed.len();
        self.assumed.push(claim.clone());
        self.verdicts.insert(claim.clone(), Vec::new());

        self.depth += 1;
        let mut problems = self.prove(&claim.writer, claim.reader, claim.mode)?;
        self.depth -= 1;

        if !problems.is_empty() {
            let mut seen = HashSet::new();
            problems.retain(|problem| seen.len() < limits::PROBLEMS && seen.insert(problem.to_string()));
            for later in self.assumed.drain(earlier..) {
                self.verdicts.remove(&later);
            }
            self.verdicts.insert(claim, problems.clone());
        }
        Ok(problems)
    }

    fn prove(&mut self, writer: &Writer<'a>, reader: Subschema<'a>, mode: Mode) -> Problems {
        if let Some(problems) = self.each_value(writer, reader)? {
            return Ok(problems);
        }
        let mut problems = Vec::new();
        if writer.types - reader.node.types != Types::NONE {
            problems.push(self.words.types(writer.types, reader.node.types));
        }
        let shared = writer.only(reader.node.types);
        for rule in reader.node.rules.iter().filter(|rule| rule.kind.types().overlaps(shared.types)) {
            self.steps.take(shared.steps() * (1 + rule.bytes / 256))?;
            problems.extend(self.rule(&shared, reader, rule, mode)?);
        }
        if problems.is_empty() { Ok(problems) } else { self.each_branch_of_writer(writer, reader, mode, problems) }
    }

    /// Checks compatibility by validating each of the writer's values against the reader, if the writer enumerates
    /// them.
    fn each_value(&mut self, writer: &Writer<'a>, reader: Subschema<'a>) -> Result<Option<Vec<Problem>>, SchemaError> {
        let Some(values) = writer.values(self.steps)? else { return Ok(None) };
        let mut problems = Vec::new();
        for value in values {
            match accepts(reader, value, self.steps)? {
                None => return Ok(None),
                Some(false) if problems.len() < limits::PROBLEMS => problems.push(self.words.value(value)),
                Some(_) => {}
            }
        }
        Ok(Some(problems))
    }

    fn rule(&mut self, writer: &Writer<'a>, reader: Subschema<'a>, rule: &'a Rule, mode: Mode) -> Problems {
        match &rule.kind {
            Kind::Required(names) => self.required(writer, reader, names, mode),
            Kind::Properties { .. } | Kind::UnevaluatedProperties => self.properties(writer, reader, rule, mode),
            Kind::Items | Kind::UnevaluatedItems => self.items(writer, reader, rule, mode),
            Kind::AnyOf | Kind::OneOf => self.union(writer, reader, rule, mode),
            Kind::AllOf => {
                let mut problems = Vec::new();
                for id in &rule.schemas {
                    problems.extend(self.check(writer, reader.at(*id), mode)?);
                }
                Ok(problems)
            }
            _ if self.follows(writer, reader, rule, mode)? => Ok(Vec::new()),
            kind => Ok(vec![self.words.rule(kind, similar(writer, kind))]),
        }
    }

    /// Whether a constraint of the reader's schema is implied by the constraints of the writer's schema.
    fn follows(
        &mut self,
        writer: &Writer<'a>,
        reader: Subschema<'a>,
        rule: &'a Rule,
        mode: Mode,
    ) -> Result<bool, SchemaError> {
        let child = || reader.at(rule.schemas[0]);
        match &rule.kind {
            Kind::PropertyNames => {
                let names = Writer::any(Types::STRING).and(&writer.schemas_of(&rule.kind), self.steps)?;
                self.holds(&names, child(), mode)
            }
            Kind::Dependency(name) => {
                let is_absent = writer.part(Part::Property(name), self.steps)?.types == Types::NONE;
                let objects = writer.only(Types::OBJECT).and(&writer.schemas_of(&rule.kind), self.steps)?;
                Ok(is_absent || self.holds(&objects, child(), mode)?)
            }
            Kind::Contains { min, max } => self.contains(writer, child(), *min, *max),
            Kind::Not => {
                for forbidden in writer.schemas_of(&rule.kind) {
                    if self.is_subset(child(), forbidden)? {
                        return Ok(true);
                    }
                }
                writer.excludes(child(), self.steps)
            }
            Kind::If => self.condition(writer, reader, rule, mode),
            kind => Ok(follows_without_schemas(writer, kind)),
        }
    }

    fn condition(
        &mut self,
        writer: &Writer<'a>,
        reader: Subschema<'a>,
        rule: &Rule,
        mode: Mode,
    ) -> Result<bool, SchemaError> {
        let condition = reader.at(rule.schemas[0]);
        let then = reader.at(rule.schemas[1]);
        let otherwise = reader.at(rule.schemas[2]);

        let mut if_met = Vec::new();
        let mut if_not_met = Vec::new();
        for (schema, own) in writer.rules().filter(|(_, own)| own.kind == Kind::If) {
            if self.same.holds(schema.at(own.schemas[0]), condition, self.steps)? {
                if_met.push(schema.at(own.schemas[1]));
                if_not_met.push(schema.at(own.schemas[2]));
            }
        }
        if_met.push(condition);
        let if_met = writer.and(&if_met, self.steps)?;
        let if_not_met = writer.and(&if_not_met, self.steps)?;

        let then_holds = writer.excludes(condition, self.steps)? || self.holds(&if_met, then, mode)?;
        if !then_holds {
            return Ok(false);
        }
        Ok(self.holds(&if_not_met, otherwise, mode)? || self.holds(writer, condition, Mode::Exact)?)
    }
}

fn follows_without_schemas(writer: &Writer<'_>, kind: &Kind) -> bool {
    let mut kinds = writer.rules().map(|(_, rule)| &rule.kind);
    let has_fractions = writer.types.overlaps(Types::FRACTION);
    match kind {
        Kind::Limit(limit) if limit.types != Types::NUMBER && !limit.is_upper() && limit.allows(&0.into()) => true,
        Kind::Limit(limit) => {
            writer.limits(limit.types, limit.is_upper()).any(|own| implies(own, limit, has_fractions))
        }
        Kind::MultipleOf(divisor) if !has_fractions && is_multiple(&1.into(), divisor) => true,
        Kind::MultipleOf(divisor) => kinds.any(|own| matches!(own, Kind::MultipleOf(own) if is_multiple(own, divisor))),
        Kind::UniqueItems if !writer.may_have_items(2) => true,
        _ => kinds.any(|own| own == kind),
    }
}

/// Whether the writer's limit `own` implies the reader's `limit`. Both are lower limits, or both upper ones.
fn implies(own: &Limit, limit: &Limit, has_fractions: bool) -> bool {
    if limit.allows(&own.number) {
        return true;
    }
    if !own.is_exclusive() {
        return false;
    }

    // An integer above 0 is at least 1.
    let next = if !has_fractions && float(&own.number).abs() < 1e15 { own.number.as_i64() } else { None };
    let next = next.map(|number| if own.is_upper() { number - 1 } else { number + 1 });
    order(&own.number, &limit.number).is_eq() || next.is_some_and(|next| limit.allows(&next.into()))
}

/// Finds the constraint in the writer's schema that is of the same kind as one in the reader's.
fn similar<'a>(writer: &Writer<'a>, kind: &Kind) -> Option<&'a Kind> {
    writer.rules().map(|(_, rule)| &rule.kind).find(|own| match (own, kind) {
        (Kind::Limit(own), Kind::Limit(limit)) => own.types == limit.types && own.is_upper() == limit.is_upper(),
        (Kind::Format(own, _), Kind::Format(keyword, _)) => own == keyword,
        (Kind::Dependency(own), Kind::Dependency(name)) => own == name,
        _ => discriminant(*own) == discriminant(kind),
    })
}
