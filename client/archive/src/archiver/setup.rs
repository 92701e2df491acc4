//! Creates a table, or checks that an existing one fits the arguments.

use highwater_client::Topic;
use highwater_iceberg::{Outcome, Table, TableAddress};

use crate::error::{Error, Result};
use crate::files::Writer;
use crate::reader::{Decisions, id_of};
use crate::rows::{DeclaredColumn, Format};

/// The property with the name of the topic that a table was created for.
const TOPIC_PROPERTY: &str = "highwater.topic";
/// The property with the hosts of the registry, if the user has named one. Another one has other schemas under the same ids.
const REGISTRY_PROPERTY: &str = "highwater.registry";

/// Creates a table. If another archiver has created it first, returns that table.
pub async fn create_table(
    address: &TableAddress,
    topic: &str,
    format: &Format,
    registry: Option<String>,
) -> Result<Table> {
    let mut properties = format.to_properties();
    properties.insert(TOPIC_PROPERTY.to_owned(), topic.to_owned());
    if let Some(hosts) = registry {
        properties.insert(REGISTRY_PROPERTY.to_owned(), hosts);
    }

    let schema = format.first_schema().map_err(Error::Contradiction)?;
    Ok(Table::create(address, &schema, properties).await?)
}

/// Returns the format in which a table is written.
pub fn stored_format(table: &Table) -> Result<Format> {
    let invalid = |why: &str| highwater_iceberg::Error::Invalid(format!("the table at {}: {why}", table.location()));
    let format = Format::from_properties(table.properties()).map_err(|why| invalid(&why))?;
    Ok(format.ok_or_else(|| invalid("`highwater archive` has not created it: name an archive, or a new table"))?)
}

/// Fails if a table was created with a named registry, and none is named now.
pub fn check_registry(table: &Table, is_named: bool) -> Result<()> {
    if is_named {
        return Ok(());
    }
    let Some(hosts) = table.properties().get(REGISTRY_PROPERTY) else { return Ok(()) };
    Err(Error::Contradiction(format!(
        "the table was created with the registry at {hosts}: add --registry with its URL, or with that of its successor"
    )))
}

/// Returns the name of the topic that a table was created for.
pub fn first_topic(table: &Table) -> Option<&str> {
    table.properties().get(TOPIC_PROPERTY).map(String::as_str)
}

/// Checks that a topic may be written to a table, and adds the new columns of `requested`. Returns the table's format.
pub async fn prepare_table(
    table: &mut Table,
    topic: &Topic,
    requested: Option<&Format>,
    decisions: Decisions,
) -> Result<Format> {
    stored_format(table)?;
    if decisions.if_replaced.is_none() {
        check_topic(table, topic)?;
    }
    table.check_writable().await?;

    loop {
        let stored = stored_format(table)?;
        let Some(requested) = requested else { return Ok(stored) };
        let format = combined(&stored, requested)?;
        if format == stored {
            return Ok(format);
        }

        let writer = Writer::new(&format, table.schema(), table.last_field_id()).map_err(Error::Contradiction)?;
        if table.set_schema(writer.schema(), &format.to_properties()).await? == Outcome::Committed {
            return Ok(format);
        }
    }
}

/// Fails if the table was created for a topic with another name. A table that has already continued with this topic
/// recognizes it by its id, and passes.
fn check_topic(table: &Table, topic: &Topic) -> Result<()> {
    let has_id = table.offsets().is_some_and(|offsets| !topic.id.is_nil() && offsets.topic_id == id_of(topic));
    match first_topic(table) {
        Some(first) if first != topic.name && !has_id => Err(Error::Contradiction(format!(
            "the table at {} was created for the topic {first}: give {} a table of its own. Only if it is a copy of that \
             topic with the same offsets, add --if-replaced same-offsets",
            table.location(),
            topic.name
        ))),
        _ => Ok(()),
    }
}

/// Returns the stored format with the columns of the requested one.
fn combined(stored: &Format, requested: &Format) -> Result<Format> {
    if stored.name() != requested.name() {
        return Err(Error::Contradiction(format!(
            "the table has the format {}, and cannot change to {}: leave out --format and --column, or name a new table",
            stored.name(),
            requested.name()
        )));
    }
    let Format::Json(requested) = requested else { return Ok(stored.clone()) };
    let Format::Json(stored) = stored else { return Ok(stored.clone()) };

    let mut columns: Vec<DeclaredColumn> = stored.clone();
    for column in requested {
        match columns.iter_mut().find(|known| known.name() == column.name()) {
            None => columns.push(column.clone()),
            Some(known) if known.can_become(column) => *known = column.clone(),
            Some(known) => {
                return Err(Error::Contradiction(format!(
                    "the table has the column {known}, which cannot change to {column}: leave out that --column, or give \
                     the new one another name"
                )));
            }
        }
    }
    Ok(Format::Json(columns))
}
