//! Whether two subschemas have the same rules all the way down. Most of a new version has not changed, and needs no proof.

use std::collections::{HashMap, HashSet};

use super::graph::{ABSENT, Subschema};
use crate::{SchemaError, Steps};

type SubschemaPair<'a> = (Subschema<'a>, Subschema<'a>);

#[derive(Default)]
pub(super) struct Same<'a>(HashMap<SubschemaPair<'a>, bool>);

impl<'a> Same<'a> {
    pub(super) fn holds(
        &mut self,
        first: Subschema<'a>,
        other: Subschema<'a>,
        steps: &mut Steps,
    ) -> Result<bool, SchemaError> {
        // Each pair, with the index of the pair that led to it.
        let mut queue = vec![((first, other), None)];
        let mut seen = HashSet::new();
        let mut next = 0;
        while let Some(&(pair @ (first, other), _)) = queue.get(next) {
            steps.take(2)?;
            let known = self.0.get(&pair).copied();
            if known != Some(true) && seen.insert(pair) {
                if known == Some(false) || !have_equal_rules(pair, steps)? {
                    let mut parent = queue[next].1;
                    while let Some((pair, above)) = parent.map(|index: usize| queue[index]) {
                        self.0.insert(pair, false);
                        parent = above;
                    }
                    return Ok(false);
                }
                for (rule, other_rule) in first.node.rules.iter().zip(&other.node.rules) {
                    let children = rule.schemas.iter().zip(&other_rule.schemas);
                    queue.extend(children.map(|(id, other_id)| ((first.at(*id), other.at(*other_id)), Some(next))));
                }
            }
            next += 1;
        }
        self.0.extend(seen.into_iter().map(|pair| (pair, true)));
        Ok(true)
    }
}

fn have_equal_rules((first, other): SubschemaPair<'_>, steps: &mut Steps) -> Result<bool, SchemaError> {
    if first.node.types != other.node.types || first.node.rules.len() != other.node.rules.len() {
        return Ok(false);
    }
    for (rule, other) in first.node.rules.iter().zip(&other.node.rules) {
        if (rule.bytes, rule.schemas.len()) != (other.bytes, other.schemas.len()) {
            return Ok(false);
        }
        steps.take(rule.steps())?;
        let mut children = rule.schemas.iter().zip(&other.schemas);
        // `unevaluatedProperties` tells a keyword that is left out from one that is `true`.
        if rule.kind != other.kind || children.any(|(id, other)| (*id == ABSENT) != (*other == ABSENT)) {
            return Ok(false);
        }
    }
    Ok(true)
}
