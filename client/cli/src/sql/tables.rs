//! Loads the tables that the arguments name, and finds the topic of each.

use highwater_archive::archiver::first_topic;
use highwater_iceberg::{Table, TableAddress};

use super::SqlArguments;
use crate::failure::Failure;
use crate::output::escaped;

/// A topic of the query.
pub(super) struct QueriedTopic {
    pub(super) topic: String,
    pub(super) table: Option<Table>,
}

pub(super) async fn inputs(arguments: &SqlArguments) -> Result<Vec<QueriedTopic>, Failure> {
    let mut inputs: Vec<_> =
        arguments.topics.all().into_iter().map(|topic| QueriedTopic { topic, table: None }).collect();
    for address in arguments.address.addresses(&arguments.archive)? {
        if arguments.format.chosen()?.is_some() {
            let why = "a table has its own format and columns: remove --format and --column";
            return Err(Failure::Usage(why.to_owned()));
        }
        let table = load(&address).await?;
        let input = input_of(&table, &mut inputs)?;
        if input.table.replace(table).is_some() {
            return Err(Failure::Usage(format!("{address} is a second table for {}: name only one", input.topic)));
        }
    }

    match inputs.iter().find(|input| arguments.archive_only && input.table.is_none()) {
        Some(QueriedTopic { topic, .. }) => {
            Err(Failure::Usage(format!("--archive-only needs --archive or --catalog for {topic}")))
        }
        None => Ok(inputs),
    }
}

async fn load(address: &TableAddress) -> Result<Table, Failure> {
    let Some(table) = Table::load(address).await? else {
        return Err(Failure::NotFound(format!("there is no table at {address}: `highwater archive` creates one")));
    };
    if table.is_restricted() {
        let why = "the catalog restricts what readers see of it, and this command cannot keep to that";
        return Err(Failure::error(format!("cannot read {address}: {why}; use an engine that can")));
    }
    Ok(table)
}

fn input_of<'a>(table: &Table, inputs: &'a mut [QueriedTopic]) -> Result<&'a mut QueriedTopic, Failure> {
    let created_for = first_topic(table);
    if let Some(index) = inputs.iter().position(|input| Some(input.topic.as_str()) == created_for) {
        return Ok(&mut inputs[index]);
    }
    let [only] = inputs else {
        return Err(Failure::Usage(format!(
            "the table at {} was created for none of these topics: name its topic, too",
            table.location()
        )));
    };
    if let Some(topic) = created_for {
        eprintln!("highwater: the table was created for the topic {}", escaped(topic));
    }
    Ok(only)
}
