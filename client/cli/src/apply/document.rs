//! Reads TOML and remembers where each key is, so that a mistake has a line number. No message quotes the file's text, which may
//! hold a password by mistake.

use highwater_client::internal::suggestion;
use toml::de::{DeTable, DeValue};

use crate::output;

/// An error in an `apply` file: its message, and its place if that is known. A place is the number of a byte among all
/// files of the run.
#[derive(Clone, Debug)]
pub(super) struct Mistake {
    pub(super) at: Option<usize>,
    pub(super) text: String,
}

impl Mistake {
    pub(super) fn new(at: usize, text: impl Into<String>) -> Self {
        Self { at: Some(at), text: text.into() }
    }
}

/// A key with its value.
#[derive(Clone, Debug)]
pub(super) struct Entry<'a> {
    pub(super) key: String,
    /// The byte at which the key begins.
    pub(super) at: usize,
    /// The byte at which its file begins.
    start: usize,
    value: &'a DeValue<'a>,
}

/// Parses a file that begins at the byte `start`, and returns its outermost table.
pub(super) fn parse(text: &str, start: usize) -> Result<DeValue<'_>, Mistake> {
    let table = DeTable::parse(text).map_err(|error| syntax_mistake(text, start, &error))?.into_inner();
    if table.is_empty() {
        return Err(Mistake::new(start, "the file is empty: `highwater export` prints one to start from"));
    }
    Ok(DeValue::Table(table))
}

fn syntax_mistake(text: &str, start: usize, error: &toml::de::Error) -> Mistake {
    let offset = error.span().map_or(0, |span| span.start);
    let rest = text.get(offset..).unwrap_or_default();
    let mut line = rest.chars().take_while(|character| *character != '\n');
    let is_pasted = line.any(|character| matches!(character, '\u{a0}' | '\u{2018}'..='\u{201e}'));

    let hint = if is_pasted { "; the line has a non-breaking space or a curly quote" } else { "" };
    Mistake::new(start + offset, format!("this is not TOML: {}{hint}", error.message()))
}

impl<'a> Entry<'a> {
    pub(super) fn root(value: &'a DeValue<'a>, start: usize) -> Self {
        Self { key: "the file".to_owned(), at: start, start, value }
    }

    pub(super) fn mistake(&self, text: impl std::fmt::Display) -> Mistake {
        Mistake::new(self.at, format!("{}: {text}", self.key))
    }

    /// Returns the entries of a table, in the order of the file.
    pub(super) fn entries(&self) -> Result<Vec<Self>, Mistake> {
        let table = self.value.as_table().ok_or_else(|| self.mistake(format!("write a table, not {}", self.sort())))?;
        let mut entries = Vec::new();
        for (key, value) in table.iter() {
            entries.push(self.child(key.get_ref().to_string(), key.span().start, value.get_ref()));
        }
        entries.sort_by_key(|entry| entry.at);
        Ok(entries)
    }

    /// Returns the entries with these keys, in any letter case. Other keys are mistakes.
    pub(super) fn fields<const N: usize>(&self, known: [&str; N]) -> Result<[Option<Self>; N], Mistake> {
        let mut fields = [const { None }; N];
        for entry in self.entries()? {
            let key = entry.key.trim().to_lowercase().replace('-', "_");
            let Some(position) = known.iter().position(|name| *name == key) else {
                let hint = match suggestion::nearest(&key, known.into_iter()) {
                    Some(near) => format!("did you mean {near}?"),
                    None if entry.value.is_table() => {
                        format!("use {}, and quotes for a name with a dot", known.join(", "))
                    }
                    None => format!("use {}", known.join(", ")),
                };
                return Err(Mistake::new(entry.at, format!("unknown key {} in {}: {hint}", entry.key, self.key)));
            };
            if fields[position].replace(entry.clone()).is_some() {
                return Err(entry.mistake("this key is there twice"));
            }
        }
        Ok(fields)
    }

    /// Returns the values of a table and of the tables in it. TOML reads `retention.ms` without quotes as a table.
    pub(super) fn leaves(&self) -> Result<Vec<Self>, Mistake> {
        let mut leaves = Vec::new();
        for entry in self.entries()? {
            if entry.value.is_table() {
                let below = entry.leaves()?.into_iter();
                if below.as_slice().is_empty() {
                    return Err(entry.mistake("write a value, not an empty table"));
                }
                leaves.extend(below.map(|leaf| Self { key: format!("{}.{}", entry.key, leaf.key), ..leaf }));
            } else {
                leaves.push(entry);
            }
        }
        Ok(leaves)
    }

    /// Returns the elements of an array. A single value is a list of one.
    pub(super) fn elements(&self) -> Vec<Self> {
        let Some(array) = self.value.as_array() else { return vec![self.clone()] };
        array.iter().map(|element| self.child(self.key.clone(), element.span().start, element.get_ref())).collect()
    }

    /// Returns the elements of an array, which must have some. A single value is a list of one.
    pub(super) fn one_or_more(&self) -> Result<Vec<Self>, Mistake> {
        let elements = self.elements();
        if elements.is_empty() {
            return Err(self.mistake("the list is empty"));
        }
        Ok(elements)
    }

    /// Returns a value as text, and an array with commas between its elements.
    pub(super) fn joined(&self) -> Result<String, Mistake> {
        Ok(self.elements().iter().map(Self::text).collect::<Result<Vec<_>, _>>()?.join(","))
    }

    /// Returns a name. It needs quotes unless it is a decimal number, because TOML changes the spelling of other values.
    pub(super) fn name(&self) -> Result<String, Mistake> {
        match self.value {
            DeValue::String(_) => self.text(),
            DeValue::Integer(number) if number.radix() == 10 => self.text(),
            _ => Err(self.mistake(format!("write one name in quotes, not {}", self.sort()))),
        }
    }

    pub(super) fn is_table(&self) -> bool {
        self.value.is_table()
    }

    /// Returns a single value as text, without trimming surrounding spaces.
    pub(super) fn exact(&self) -> Result<String, Mistake> {
        self.value.as_str().map_or_else(|| self.text(), |text| Ok(text.to_owned()))
    }

    /// Returns a single value as text.
    fn text(&self) -> Result<String, Mistake> {
        match self.value {
            DeValue::String(text) => Ok(text.trim().to_owned()),
            DeValue::Integer(number) => i64::from_str_radix(number.as_str(), number.radix())
                .map(|number| number.to_string())
                .map_err(|_| self.mistake("the number is too large")),
            DeValue::Float(number) => Ok(number.as_str().to_owned()),
            DeValue::Boolean(truth) => Ok(truth.to_string()),
            _ => Err(self.mistake(format!("write text or a number, not {}", self.sort()))),
        }
    }

    /// Parses a single value with a parser of the command line.
    pub(super) fn parsed<T>(&self, parse: impl Fn(&str) -> Result<T, String>) -> Result<T, Mistake> {
        parse(&self.text()?).map_err(|why| self.mistake(why))
    }

    /// Returns an entry that begins at `offset` in the same file.
    fn child(&self, key: String, offset: usize, value: &'a DeValue<'a>) -> Self {
        Self { key, at: self.start + offset, start: self.start, value }
    }

    fn sort(&self) -> String {
        let name = self.value.type_str();
        format!("{} {name}", if name.starts_with(['a', 'i']) { "an" } else { "a" })
    }
}

/// Formats text as a quoted TOML string for a key or a value. It uses JSON's escapes, which TOML also accepts.
pub(super) fn quoted(text: &str) -> String {
    output::escaped(&serde_json::Value::from(text).to_string())
}
