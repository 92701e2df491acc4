//! `schema list` and `schema get`.

use futures_util::{StreamExt, TryStreamExt, stream};
use highwater_client::internal::suggestion;
use highwater_client::registry::{Definition, Format, Registry, RegistryErrorKind, SoftDeleted, SubjectVersion};
use serde_json::{Value, json};

use super::{CONCURRENT_REQUESTS, RegistryTarget, VersionName, contents};
use crate::failure::Failure;
use crate::output;

const GET_EXAMPLES: &str = "\
Examples:
  # Save the latest version
  highwater schema get orders-value > order.avsc
  # Print the first version with its id and references
  highwater schema get orders-value:1 --json
  # Print the schema that a record names
  highwater schema get --id 7";

/// Arguments of `schema list`.
#[derive(clap::Args, Clone, Debug)]
pub struct ListArguments {
    /// List the versions of this subject.
    #[arg(value_name = "SUBJECT")]
    subject: Option<String>,
    /// List only subjects that begin with this text, as in orders or :.shop:
    #[arg(long, value_name = "TEXT", conflicts_with = "subject")]
    prefix: Option<String>,
    /// List soft-deleted ones, too.
    #[arg(long)]
    deleted: bool,
    /// Print JSON, one object per line of the table.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: RegistryTarget,
}

/// Arguments of `schema get`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = GET_EXAMPLES)]
pub struct GetArguments {
    /// Subject and version (default version: the latest).
    #[arg(value_name = "SUBJECT[:VERSION]", value_parser = VersionName::parse, required_unless_present = "id")]
    name: Option<VersionName>,
    /// Print the schema with this id or GUID.
    #[arg(long, value_name = "ID", conflicts_with = "name", value_parser = id)]
    id: Option<String>,
    /// Find a soft-deleted version, too.
    #[arg(long)]
    deleted: bool,
    /// Print a JSON object with the schema, its id, references, metadata and rules.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: RegistryTarget,
}

fn id(text: &str) -> Result<String, String> {
    let is_valid = text.parse::<i32>().is_ok() || uuid::Uuid::parse_str(text).is_ok();
    if is_valid { Ok(text.to_owned()) } else { Err("write a number, or a GUID".to_owned()) }
}

pub(super) async fn list(arguments: ListArguments) -> Result<(), Failure> {
    let registry = arguments.target.open().await?;
    let versions = match &arguments.subject {
        Some(subject) => {
            suggesting(&registry, subject, contents::versions(&registry, subject, arguments.deleted).await).await?
        }
        None => {
            let mut subjects = contents::subjects(&registry, arguments.deleted).await?;
            subjects.retain(|subject| subject.starts_with(arguments.prefix.as_deref().unwrap_or_default()));
            let requests = stream::iter(&subjects).map(|subject| latest(&registry, subject, arguments.deleted));
            let versions: Vec<_> = requests.buffered(CONCURRENT_REQUESTS).try_collect().await?;
            versions.into_iter().flatten().collect()
        }
    };

    let mut rows = Vec::new();
    for SubjectVersion { subject, version, id, is_deleted, definition, .. } in versions {
        let format = definition.format.name();
        if arguments.json {
            output::object(
                &json!({ "subject": subject, "version": version, "id": id, "type": format, "deleted": is_deleted }),
            )?;
        }
        let state = if is_deleted { "deleted" } else { "live" };
        rows.push(vec![subject, version.to_string(), id.to_string(), format.to_owned(), state.to_owned()]);
    }
    if arguments.json {
        return Ok(());
    }

    let mut names = vec!["SUBJECT", "VERSION", "ID", "TYPE"];
    if arguments.deleted {
        names.push("STATE");
    }
    output::table(&names, &rows)
}

/// Returns the latest version of a subject, or `None` if the subject was deleted since it was listed.
async fn latest(registry: &Registry, subject: &str, with_deleted: bool) -> Result<Option<SubjectVersion>, Failure> {
    match registry.version(subject, None, SoftDeleted::Exclude).await {
        Err(error) if error.kind() != RegistryErrorKind::NotFound => Err(error.into()),
        Err(_) if with_deleted => Ok(contents::versions(registry, subject, true).await?.pop()),
        version => Ok(version.ok()),
    }
}

pub(super) async fn get(arguments: GetArguments) -> Result<(), Failure> {
    let registry = arguments.target.open().await?;
    let (definition, mut object) = match (&arguments.name, &arguments.id) {
        (Some(name), _) => {
            let version =
                registry.version(&name.subject, name.number(), SoftDeleted::include_if(arguments.deleted)).await;
            let stored = suggesting(&registry, &name.subject, version.map_err(Failure::from)).await?;
            let SubjectVersion { subject, version, id, guid, is_deleted, definition, .. } = stored;
            (
                definition,
                json!({ "subject": subject, "version": version, "id": id, "guid": guid, "deleted": is_deleted }),
            )
        }
        (None, id) => by_id(&registry, id.as_deref().expect("one of them is required")).await?,
    };

    let Definition { format, text, references, metadata, rule_set, .. } = definition;
    if arguments.json {
        for (name, value) in [
            ("type", json!(format.name())),
            ("schema", json!(text)),
            ("references", json!(references)),
            ("metadata", json!(metadata)),
            ("rule_set", json!(rule_set)),
        ] {
            object[name] = value;
        }
        return output::object(&object);
    }
    let text = if format == Format::Protobuf { text.trim_end().to_owned() } else { indented(&text) };
    if output::is_terminal() { output::line(&text) } else { output::write(format!("{text}\n").as_bytes()) }
}

async fn by_id(registry: &Registry, id: &str) -> Result<(Definition, Value), Failure> {
    let (context, id) = match id.parse() {
        Ok(id) => (None, id),
        Err(_) => registry.id_of_guid(id, None).await.map(|found| (Some(found.context), found.id))?,
    };
    Ok((registry.schema(context.as_deref(), id).await?, json!({ "id": id })))
}

/// Adds a suggestion of a similar subject name to a not-found error, if `subject` does not exist.
pub(super) async fn suggesting<T>(
    registry: &Registry,
    subject: &str,
    result: Result<T, Failure>,
) -> Result<T, Failure> {
    let Err(Failure::NotFound(text)) = &result else { return result };
    let known = contents::subjects(registry, false).await.unwrap_or_default();
    let of_topic = format!("{subject}-value");
    let meant = known.contains(&of_topic).then_some(of_topic);
    match meant.or_else(|| suggestion::nearest(subject, known.iter().map(String::as_str))) {
        Some(meant) if !known.iter().any(|name| name == subject) => {
            Err(Failure::NotFound(format!("{text}; did you mean {}?", output::escaped(&meant))))
        }
        _ => result,
    }
}

/// Indents JSON that is on one line. The order of keys and the spelling of numbers stay, since they decide a schema's id.
fn indented(json: &str) -> String {
    /// The maximum indentation depth. Without it, the output could grow with the square of the input.
    const MAX_INDENT: usize = 32;
    if json.trim().contains('\n') {
        return json.trim_end().to_owned();
    }

    let mut out = String::new();
    let mut depth = 0usize;
    let mut is_in_string = false;
    let mut is_escaped = false;
    let new_line = |depth: usize| format!("\n{}", "  ".repeat(depth.min(MAX_INDENT)));
    let mut characters = json.chars().peekable();
    while let Some(character) = characters.next() {
        match character {
            _ if is_in_string => {
                is_in_string = character != '"' || is_escaped;
                is_escaped = character == '\\' && !is_escaped;
                out.push(character);
            }
            '{' | '[' => match characters.next_if(|next| matches!(next, '}' | ']')) {
                Some(end) => out.extend([character, end]),
                None => {
                    depth += 1;
                    out += &format!("{character}{}", new_line(depth));
                }
            },
            '}' | ']' => {
                depth = depth.saturating_sub(1);
                out += &format!("{}{character}", new_line(depth));
            }
            ',' => out += &format!(",{}", new_line(depth)),
            ':' => out += ": ",
            ' ' => {}
            _ => {
                is_in_string = character == '"';
                out.push(character);
            }
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn indenting_changes_only_the_spaces_between_values() {
        let expected = "{\n  \"z\": [\n    1.50,\n    {}\n  ],\n  \"a\": \"{, \\\":\\\\\"\n}";
        assert_eq!(indented(r#"{"z":[1.50,{}], "a":"{, \":\\"}"#), expected);
    }
}
