//! `schema register` and `schema check`.

use std::collections::BTreeMap;
use std::path::PathBuf;

use highwater_client::registry::Format;
use serde_json::json;

use super::review::{self, Candidate};
use super::steps::obstacle;
use super::{Contents, Drafts, RegistryTarget, Root, VersionName, parse_format};
use crate::failure::Failure;
use crate::output;

const EXAMPLES: &str = "\
Examples:
  # Check that a file is valid; this needs no registry
  highwater schema check order.avsc
  # Check it against the subject orders-value, too
  highwater schema check order.avsc -t orders
  # Register it there
  highwater schema register order.avsc -t orders
  # Register its imports first, each under its path
  highwater schema register shop/order.proto -t orders -I proto
  # Use a version that exists, and not a file
  highwater schema register orders-value order.avsc --reference shop.Address=address:2";

/// Arguments of `schema register` and `schema check`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
pub struct FileArguments {
    /// Schema file: .avsc, .proto or .json; - is standard input. Before another file, the subject.
    #[arg(value_name = "FILE|SUBJECT")]
    first: PathBuf,
    /// Schema file, after a subject.
    #[arg(value_name = "FILE", conflicts_with_all = ["subject", "topic"])]
    second: Option<PathBuf>,
    /// Use this subject.
    #[arg(short, long, value_name = "SUBJECT", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    subject: Option<String>,
    /// Use the subject of this topic's values, TOPIC-value.
    #[arg(short, long, value_name = "TOPIC", conflicts_with = "subject")]
    #[arg(value_parser = clap::builder::NonEmptyStringValueParser::new())]
    topic: Option<String>,
    /// Use the subject of the topic's keys, TOPIC-key.
    #[arg(long, requires = "topic", conflicts_with = "subject")]
    key: bool,
    /// Read the file as avro, protobuf or json (default: by its extension).
    #[arg(long = "type", value_name = "FORMAT", value_parser = parse_format)]
    format: Option<Format>,
    /// Look for imports, referenced files and Avro types in this folder, too.
    #[arg(short = 'I', long = "import-path", alias = "proto_path", value_name = "DIR")]
    import_paths: Vec<PathBuf>,
    /// Take a reference from the registry, and not from a file (default version: the latest).
    #[arg(long = "reference", value_name = "NAME=SUBJECT[:VERSION]", value_parser = reference)]
    references: Vec<(String, VersionName)>,
    /// Print JSON, one object per file.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: RegistryTarget,
}

fn reference(text: &str) -> Result<(String, VersionName), String> {
    let (name, subject) = text.split_once('=').ok_or("write NAME=SUBJECT, or NAME=SUBJECT:VERSION")?;
    Ok((name.trim().to_owned(), VersionName::parse(subject.trim())?))
}

impl FileArguments {
    fn subject(&self) -> Option<String> {
        if let Some(subject) = &self.subject {
            return Some(subject.clone());
        }
        if self.second.is_some() {
            return Some(self.first.to_string_lossy().into_owned());
        }
        let topic = self.topic.as_ref()?;
        let part = if self.key { "key" } else { "value" };
        Some(format!("{topic}-{part}"))
    }

    fn drafts(&self) -> Result<Drafts, Failure> {
        let named = BTreeMap::from_iter(self.references.clone());
        if named.len() < self.references.len() {
            return Err(Failure::Usage("--reference has the same name twice: remove one".to_owned()));
        }
        let mut drafts = Drafts::default();
        drafts.add(&Root {
            subject: self.subject().unwrap_or_default(),
            path: self.second.as_ref().unwrap_or(&self.first).clone(),
            format: self.format,
            import_paths: self.import_paths.clone(),
            base: ".".into(),
            named,
            ..Root::default()
        })?;
        Ok(drafts)
    }
}

pub(super) async fn register(arguments: FileArguments) -> Result<(), Failure> {
    if arguments.subject().is_none() {
        return Err(Failure::Usage("name the subject with --subject, or its topic with --topic".to_owned()));
    }
    let drafts = arguments.drafts()?;
    let registry = arguments.target.open().await?;
    let candidates = review::review(&registry, &drafts, &Contents::default()).await?;
    for line in candidates.iter().flat_map(findings) {
        eprintln!("{line}");
    }

    verdict(&candidates).map_err(|failure| failure.about("nothing was registered"))?;
    for candidate in candidates.iter().filter(|candidate| candidate.existing.is_none()) {
        if let Some(why) = obstacle(&registry, &candidate.subject, false).await? {
            return Err(Failure::error(format!("nothing was registered: {why}")));
        }
    }

    // All are registered before the first is printed, since a closed output ends the command.
    let mut objects = Vec::new();
    for candidate in &candidates {
        let (version, result, words) = match &candidate.existing {
            Some(existing) => (existing.clone(), "exists", "is already"),
            None => (candidate.register(&registry).await?, "registered", "is now"),
        };
        let file = &candidate.place.name;
        let subject = &candidate.subject;
        let id = version.id;
        let version = version.version;
        if arguments.json {
            objects.push(json!({ "file": file, "subject": subject, "version": version, "id": id, "result": result }));
        } else {
            eprintln!("{file} {words} version {version} of {}, with id {id}", output::escaped(subject));
        }
    }
    objects.iter().try_for_each(output::object)
}

pub(super) async fn check(arguments: FileArguments) -> Result<(), Failure> {
    let drafts = arguments.drafts()?;
    let has_subject = arguments.subject().is_some();
    let nothing = Contents::default();
    let candidates = if has_subject {
        let registry = arguments.target.open().await?;
        review::review(&registry, &drafts, &nothing).await?
    } else if arguments.references.is_empty() {
        review::parse(None, &drafts, &nothing).await?
    } else {
        let registry = arguments.target.open().await?;
        review::parse(Some(&registry), &drafts, &nothing).await?
    };

    let printed = candidates.iter().try_for_each(|candidate| print_checked(candidate, has_subject, arguments.json));
    // The verdict counts also if the reader has gone.
    verdict(&candidates).and(printed)
}

fn print_checked(candidate: &Candidate, has_subject: bool, is_json: bool) -> Result<(), Failure> {
    let Candidate { subject, place, existing, problems, warnings, .. } = candidate;
    if is_json {
        return output::object(&json!({
            "file": place.name, "subject": has_subject.then_some(subject), "compatible": has_subject.then_some(problems.is_empty()),
            "version": existing.as_ref().map(|existing| existing.version), "problems": problems, "warnings": warnings,
        }));
    }

    let summary = if !has_subject {
        format!("is a valid {} schema", candidate.definition.format)
    } else if let Some(existing) = existing {
        format!("is already version {} of {subject}", existing.version)
    } else if problems.is_empty() {
        format!("is compatible with {subject}")
    } else {
        format!("is not compatible with {subject}")
    };
    output::line(&format!("{} {}", place.name, output::escaped(&summary)))?;
    findings(candidate).try_for_each(|line| output::line(&line))
}

fn findings(candidate: &Candidate) -> impl Iterator<Item = String> {
    let problems = candidate.problems.iter().map(|text| ("problem", text));
    let all = problems.chain(candidate.warnings.iter().map(|text| ("warning", text)));
    all.map(|(kind, text)| format!("{}: {kind}: {}", candidate.place.name, output::escaped(text)))
}

fn verdict(candidates: &[Candidate]) -> Result<(), Failure> {
    match candidates.iter().find(|candidate| !candidate.problems.is_empty()) {
        Some(Candidate { place, subject, .. }) => {
            Err(Failure::Unhealthy(format!("{} is not compatible with {}", place.name, output::escaped(subject))))
        }
        None => Ok(()),
    }
}
