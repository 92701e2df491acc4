//! Where the parts of a JSON value go in the leaves of a table.

use std::collections::{HashMap, HashSet};
use std::ops::Range;

use highwater_iceberg::{Field, Type};
use highwater_schema::Outline;

use super::cast::Cast;
use super::columns::{as_stored, ends_in_json, holds, scalar_type};
use super::json::{Json, Kind};
use super::leaves::{self, Leaves, with_leaves};
use super::scalar::{self, Scalar, decimal_bytes};
use super::{DeclaredColumn, Drift, meanings, names, number};
use crate::limits;

/// The columns that take a value, and the plans for the values within it.
#[derive(Default)]
pub(super) struct Plan {
    columns: Vec<Node>,
    keys: Keys,
    inner: Vec<Plan>,
}

/// The row that is being written.
pub(super) struct Row<'a> {
    pub leaves: &'a mut Leaves,
    /// One for each column, field or item whose value does not fit.
    pub errors: Vec<String>,
    /// Whether the columns have all of the value.
    pub is_complete: bool,
    pub drift: &'a mut Drift,
    first_cell: usize,
    /// The fields and items of the present column that do not fit.
    misfits: Vec<Misfit>,
}

/// A column, or a field within one.
struct Node {
    name: String,
    leaves: Range<usize>,
    is_required: bool,
    is_double: bool,
    /// The definition level at which it is there.
    definition: i16,
    /// The repetition level of its items, if it is a list or a map.
    repetition: i16,
    conversion: Conversion,
    /// The fallback conversion for a value that `conversion` rejects.
    cast: Option<Box<Cast>>,
    /// The length of a decimal that is not stored as an integer.
    decimal_bytes: Option<usize>,
}

enum Conversion {
    /// A scalar value, with its type in the records and the type of the column, which may be wider.
    Scalar(Outline, Type),
    /// See [`scalar::convert_epoch`].
    Epoch(i32),
    Struct(Keys, Vec<Node>),
    List(Box<Node>),
    Map(Box<[Node; 2]>),
    /// The records' type conflicts with the column's, so only null fits. The string names the column's type.
    Conflict(String),
}

/// The position of each key that is looked for. They are sorted by length first, which settles most comparisons.
#[derive(Default)]
struct Keys(Vec<(String, usize)>);

#[derive(Clone, Copy)]
enum Member<'a> {
    Missing,
    Once(Json<'a>),
    Repeated,
}

/// A value that does not fit.
struct Misfit {
    /// Where it is within the column.
    path: String,
    problem: String,
}

/// Parquet's two levels of a value.
#[derive(Clone, Copy, Default)]
struct Levels {
    definition: i16,
    repetition: i16,
}

impl Plan {
    /// Builds the plan for writing the `wanted` columns. The table must have each of them, although its type may
    /// differ.
    pub(super) fn new(table: &[Field], wanted: &[DeclaredColumn]) -> Self {
        let columns: HashMap<_, _> = with_leaves(table, 0)
            .filter_map(|(field, leaves)| Some((names::source(field, true)?, (field, leaves.start))))
            .collect();

        let mut root = Self::default();
        for column in wanted {
            let (field, first_leaf) = columns[&column.name];
            let mut node = Node::named(field, Some(&column.outline), first_leaf, Levels::default());
            if let (Some(scale), Conversion::Scalar(..)) = (column.epoch_scale, &node.conversion) {
                node.conversion = Conversion::Epoch(scale);
            }

            let mut plan = &mut root;
            for key in &column.path {
                plan = plan.inner_plan(key);
            }
            plan.columns.push(node);
        }
        root
    }

    /// Returns the name and type of a column that no value fits.
    pub(super) fn conflict(&self) -> Option<(&str, &str)> {
        let own = self.columns.iter().find_map(|node| match &node.conversion {
            Conversion::Conflict(kind) => Some((node.name.as_str(), kind.as_str())),
            _ => None,
        });
        own.or_else(|| self.inner.iter().find_map(Self::conflict))
    }

    pub(super) fn write(&self, json: Json<'_>, row: &mut Row<'_>) {
        for node in &self.columns {
            if let Err(misfit) = node.write(Member::Once(json), 0, row) {
                row.leaves.take_back(node.leaves.clone());
                row.misfits = vec![misfit];
            }
            if !row.misfits.is_empty() {
                for Misfit { path, problem } in row.misfits.drain(..) {
                    row.errors.push(format!("column {}{path}: {problem}", node.name));
                }
            }
        }
        if self.inner.is_empty() && !self.columns.is_empty() {
            return;
        }

        for (plan, member) in self.inner.iter().zip(self.keys.find(json, self.inner.len(), row)) {
            match member {
                Member::Missing => {}
                Member::Once(json) => plan.write(json, row),
                Member::Repeated => plan.reject_repeated(row),
            }
        }
    }

    fn inner_plan(&mut self, key: &str) -> &mut Self {
        let index = self.keys.add(key, self.inner.len());
        if index == self.inner.len() {
            self.inner.push(Self::default());
        }
        &mut self.inner[index]
    }

    fn reject_repeated(&self, row: &mut Row<'_>) {
        row.errors.extend(self.columns.iter().map(|node| format!("column {}: {REPEATED}", node.name)));
        self.inner.iter().for_each(|plan| plan.reject_repeated(row));
    }
}

const REPEATED: &str = "its key is there twice";

impl<'a> Row<'a> {
    pub(super) fn new(leaves: &'a mut Leaves, drift: &'a mut Drift) -> Self {
        Self { first_cell: leaves.cells, leaves, drift, errors: Vec::new(), misfits: Vec::new(), is_complete: true }
    }

    fn add_misfit(&mut self, misfit: Misfit) {
        if self.misfits.len() < limits::ROW_ERRORS {
            self.misfits.push(misfit);
        }
    }

    fn check_cells(&self) -> Result<(), Misfit> {
        if self.leaves.cells - self.first_cell <= limits::ROW_CELLS {
            return Ok(());
        }
        Err(misfit(format!("the row has more than {} values and nulls, which is the limit", limits::ROW_CELLS)))
    }
}

impl Keys {
    /// Returns the key's position, which is the given one if the key is new.
    fn add(&mut self, key: &str, position: usize) -> usize {
        let index = self.search(key).unwrap_or_else(|index| {
            self.0.insert(index, (key.to_owned(), position));
            index
        });
        self.0[index].1
    }

    fn search(&self, key: &str) -> Result<usize, usize> {
        self.0.binary_search_by(|(known, _)| known.len().cmp(&key.len()).then_with(|| known.as_str().cmp(key)))
    }

    /// Returns what an object has for each position. In an array, the keys are the indexes.
    fn find<'a>(&self, json: Json<'a>, positions: usize, row: &mut Row<'_>) -> Vec<Member<'a>> {
        let mut members = vec![Member::Missing; positions];
        if json.kind() == Kind::Object {
            for (key, value) in json.members() {
                self.place(&key.content(), value, &mut members, row);
            }
        } else {
            for (index, item) in json.items().enumerate() {
                self.place(&index.to_string(), item, &mut members, row);
            }
        }
        members
    }

    /// Puts a value at the position of its key. A value without a position makes the row incomplete, unless it is null.
    fn place<'a>(&self, key: &str, value: Json<'a>, members: &mut [Member<'a>], row: &mut Row<'_>) {
        let Ok(index) = self.search(key) else {
            row.is_complete &= value.kind() == Kind::Null;
            return;
        };
        let (_, position) = self.0[index];
        members[position] = match members[position] {
            Member::Missing => Member::Once(value),
            _ => Member::Repeated,
        };
    }
}

impl Node {
    /// Creates the node for a column or a struct's field, whose comment says whether it holds JSON.
    fn named(field: &Field, outline: Option<&Outline>, first_leaf: usize, levels: Levels) -> Self {
        let holds_json = names::holds_json(field);
        let outline = match (outline, holds_json) {
            (Some(outline), Some(is_json)) if is_json != ends_in_json(outline, &field.kind) => None,
            _ => outline,
        };

        let mut node = Self::new(field, outline, first_leaf, levels);
        if holds_json == Some(true)
            && matches!(field.kind, Type::String)
            && let Conversion::Conflict(kind) = &mut node.conversion
        {
            "json".clone_into(kind);
        }
        node
    }

    /// Creates the node that writes values to `field`. `outline` is the field's type in the records.
    fn new(field: &Field, outline: Option<&Outline>, first_leaf: usize, around: Levels) -> Self {
        let definition = around.definition + i16::from(!field.is_required);
        let field_levels = Levels { definition, repetition: around.repetition };
        let item_levels = Levels { definition: definition + 1, repetition: around.repetition + 1 };

        let conversion = match (&field.kind, outline.map(|outline| as_stored(outline, &field.kind))) {
            (Type::Struct(fields), Some(Outline::Struct(wanted))) => {
                let wanted: HashMap<_, _> = wanted.iter().map(|(name, outline)| (name, outline)).collect();
                let mut keys = Keys::default();
                let mut nodes = Vec::new();
                for (field, leaves) in with_leaves(fields, first_leaf) {
                    let source = names::source(field, false).filter(|source| wanted.contains_key(source));
                    let outline = source.as_ref().map(|source| wanted[source]);
                    if let Some(source) = source {
                        keys.add(&source, nodes.len());
                    }
                    nodes.push(Self::named(field, outline, leaves.start, field_levels));
                }
                Conversion::Struct(keys, nodes)
            }
            (Type::List(element), Some(Outline::List(wanted))) => {
                Conversion::List(Self::new(element, Some(wanted), first_leaf, item_levels).into())
            }
            (Type::Map { key, value }, Some(Outline::Map(wanted_key, wanted_value))) => {
                let key = Self::new(key, Some(wanted_key), first_leaf, item_levels);
                let value = Self::new(value, Some(wanted_value), key.leaves.end, item_levels);
                Conversion::Map([key, value].into())
            }
            (kind, Some(outline)) if scalar_type(outline).is_some_and(|wanted| holds(kind, &wanted)) => {
                Conversion::Scalar(outline.clone(), kind.clone())
            }
            (kind, _) => Conversion::Conflict(kind.to_string()),
        };

        let name = field.name.clone();
        let leaves = first_leaf..first_leaf + leaves::count(field);
        Self {
            name,
            leaves,
            is_required: field.is_required,
            is_double: field.kind == Type::Double,
            definition,
            repetition: item_levels.repetition,
            conversion,
            cast: outline.and_then(|outline| Cast::new(outline, field)).map(Box::new),
            decimal_bytes: match field.kind {
                Type::Decimal { precision, .. } => decimal_bytes(precision),
                _ => None,
            },
        }
    }

    /// Writes a JSON value to this node's leaves. `repetition` is the repetition level of its first cell in each leaf.
    /// After an error, the caller must roll back the whole column.
    fn write(&self, member: Member<'_>, repetition: i16, row: &mut Row<'_>) -> Result<(), Misfit> {
        let json = match member {
            Member::Once(json) if json.kind() != Kind::Null => json,
            Member::Repeated => return self.write_misfit(misfit(REPEATED.to_owned()), repetition, row),
            _ if self.is_required => return Err(misfit("it is null, and the table requires it".to_owned())),
            _ => {
                row.leaves.push_nulls(self.leaves.clone(), repetition, self.definition - 1);
                return Ok(());
            }
        };

        let is_written = match (&self.conversion, json.kind()) {
            (Conversion::Scalar(Outline::Annotated(plain, meaning), _), _) => {
                self.write_scalar(meanings::convert(json, plain, *meaning), repetition, row)
            }
            (Conversion::Scalar(outline, _), _) => self.write_scalar(scalar::convert(json, outline), repetition, row),
            (Conversion::Epoch(scale), _) => self.write_scalar(scalar::convert_epoch(json, *scale), repetition, row),
            (Conversion::Struct(keys, nodes), Kind::Object) => {
                for (node, member) in nodes.iter().zip(keys.find(json, nodes.len(), row)) {
                    node.write_inner(member, repetition, row, &|| format!(".{}", node.name))?;
                }
                true
            }
            (Conversion::List(_), Kind::Array) | (Conversion::Map(_), Kind::Object)
                if json.items().next().is_none() =>
            {
                row.leaves.push_nulls(self.leaves.clone(), repetition, self.definition);
                true
            }
            (Conversion::List(element), Kind::Array) => return self.write_list(element, json, repetition, row),
            (Conversion::Map(nodes), Kind::Object) => return self.write_map(nodes, json, repetition, row),
            _ => false,
        };
        if is_written || self.write_cast(json, repetition, row) {
            if self.is_double && number::is_too_long_for_double(&json.content()) {
                row.add_misfit(misfit(format!("{} is rounded in the type double", shortened(json.raw()))));
            }
            return Ok(());
        }
        self.write_misfit(self.rejection(json), repetition, row)
    }

    #[cold]
    fn write_cast(&self, json: Json<'_>, repetition: i16, row: &mut Row<'_>) -> bool {
        let scalar = self.cast.as_ref().and_then(|cast| cast.convert(json, row.drift));
        self.write_scalar(scalar, repetition, row)
    }

    /// Writes a field or an item, and puts its `step` before the path of each misfit in it.
    fn write_inner(
        &self,
        member: Member<'_>,
        repetition: i16,
        row: &mut Row<'_>,
        step: &dyn Fn() -> String,
    ) -> Result<(), Misfit> {
        let earlier = row.misfits.len();
        let written = self.write(member, repetition, row);
        for misfit in &mut row.misfits[earlier..] {
            misfit.path.insert_str(0, &step());
        }
        written.map_err(|Misfit { path, problem }| Misfit { path: step() + &path, problem })
    }

    /// Writes null in the place of a value, if the table allows that.
    fn write_misfit(&self, misfit: Misfit, repetition: i16, row: &mut Row<'_>) -> Result<(), Misfit> {
        if self.is_required {
            return Err(misfit);
        }
        row.leaves.push_nulls(self.leaves.clone(), repetition, self.definition - 1);
        row.add_misfit(misfit);
        Ok(())
    }

    fn write_scalar(&self, scalar: Option<(Scalar<'_>, bool)>, repetition: i16, row: &mut Row<'_>) -> bool {
        let Some((scalar, is_exact)) = scalar else { return false };
        row.is_complete &= is_exact;

        let leaf = self.leaves.start;
        match (scalar, self.decimal_bytes) {
            (Scalar::Integer(number), _) => row.leaves.push_number(leaf, repetition, number),
            (Scalar::Float(number), _) => row.leaves.push_number(leaf, repetition, number.to_bits().cast_signed()),
            (Scalar::Text(text), _) => row.leaves.push_bytes(leaf, repetition, text.as_bytes()),
            (Scalar::Bytes(bytes), _) => row.leaves.push_bytes(leaf, repetition, &bytes),
            (Scalar::Decimal(digits), Some(length)) => {
                row.leaves.push_bytes(leaf, repetition, &digits.to_be_bytes()[size_of::<i128>() - length..]);
            }
            (Scalar::Decimal(digits), _) => row.leaves.push_number(leaf, repetition, digits as i64),
        }
        true
    }

    fn write_list(&self, element: &Node, json: Json<'_>, mut repetition: i16, row: &mut Row<'_>) -> Result<(), Misfit> {
        for (index, item) in json.items().enumerate() {
            row.check_cells()?;
            element.write_inner(Member::Once(item), repetition, row, &|| format!("[{index}]"))?;
            repetition = self.repetition;
        }
        Ok(())
    }

    fn write_map(
        &self,
        nodes: &[Node; 2],
        json: Json<'_>,
        mut repetition: i16,
        row: &mut Row<'_>,
    ) -> Result<(), Misfit> {
        let mut keys = HashSet::new();
        for (key, value) in json.members() {
            row.check_cells()?;
            let step = || format!("[{}]", shortened(key.raw()));
            if !keys.insert(key.content()) {
                return Err(Misfit { path: step(), problem: REPEATED.to_owned() });
            }
            for (node, json) in nodes.iter().zip([key, value]) {
                node.write_inner(Member::Once(json), repetition, row, &step)?;
            }
            repetition = self.repetition;
        }
        Ok(())
    }

    #[cold]
    fn rejection(&self, json: Json<'_>) -> Misfit {
        let value = shortened(json.raw());
        misfit(match &self.conversion {
            Conversion::Scalar(_, kind) => format!("{value} does not fit the type {kind}"),
            Conversion::Epoch(_) => format!("{value} is no number for a time in the years 1 to 9999"),
            Conversion::Struct(..) | Conversion::Map(_) => format!("{value} is no object"),
            Conversion::List(_) => format!("{value} is no array"),
            Conversion::Conflict(kind) => {
                format!("the record's schema gives {value} another type than the table's {kind}")
            }
        })
    }
}

fn misfit(problem: String) -> Misfit {
    Misfit { path: String::new(), problem }
}

fn shortened(text: &str) -> String {
    const SHOWN_BYTES: usize = 60;
    if text.len() <= SHOWN_BYTES {
        text.to_owned()
    } else {
        format!("{}…", &text[..text.floor_char_boundary(SHOWN_BYTES)])
    }
}
