//! `mirror create` and `mirror alter`.

use highwater_client::ErrorCode;
use highwater_client::admin::{ChangeMode, Mirror, SettingChange, Severity};
use highwater_common::position::instant;
use highwater_common::{units, wording};
use serde_json::json;

use super::source::{MirrorSettings, REGISTRY, SOURCE, SourceFlags};
use super::{Target, findings, plan};
use crate::failure::Failure;
use crate::output;

const EXAMPLES: &str = "\
Examples:
  highwater mirror create old --source kafka.example:9092 --dry-run
  highwater mirror create old --source kafka.example:9093 --source-config client.properties --topics 'orders.*,payments'";

/// Arguments of `mirror create`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
pub struct CreateArguments {
    /// Leave out records before a time such as 2026-11-24T12:00:00Z, or a time ago such as 7d.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, value_parser = time)]
    from: Option<i64>,
    #[command(flatten)]
    change: MirrorOptions,
}

/// Arguments of `mirror alter`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = "The options for the source replace the whole connection, so give all of them again.")]
pub struct AlterArguments {
    /// Reset a setting to its default.
    #[arg(short, long, value_name = "KEY", value_parser = ["topics", "groups", "rate", "tier", "acls", "all-acls", "quotas", "user-groups", REGISTRY])]
    unset: Vec<String>,
    #[command(flatten)]
    pub(super) change: MirrorOptions,
}

#[derive(clap::Args, Clone, Debug)]
pub(super) struct MirrorOptions {
    #[command(flatten)]
    pub(super) target: Target,
    /// Copy the topics whose whole name matches one of these regular expressions, separated by commas; `!PATTERN` leaves topics out
    /// (default: all).
    #[arg(long, alias = "topic", value_name = "PATTERNS")]
    topics: Vec<String>,
    /// Copy the offsets of these groups, in the same form; '' is none (default: all).
    #[arg(long, alias = "group", value_name = "PATTERNS")]
    groups: Vec<String>,
    /// Copy at most this much in a second on each node, as in 50MiB.
    #[arg(long, value_name = "SIZE", value_parser = rate)]
    rate: Option<usize>,
    /// Turn on tiered storage for the topics.
    #[arg(long)]
    tier: bool,
    /// Do not copy ACLs.
    #[arg(long)]
    no_acls: bool,
    /// With --topics, copy all ACLs and quotas, also those that reach beyond these topics.
    #[arg(long, conflicts_with = "no_acls")]
    all_acls: bool,
    /// Do not copy quotas.
    #[arg(long)]
    no_quotas: bool,
    /// Copy the members of all groups of users, and the ACLs for groups, from a Highwater cluster.
    #[arg(long)]
    user_groups: bool,
    /// Check everything, and change nothing. For `create`, show what would be copied and what would not work; the exit status is 4 if
    /// the mirror cannot be created.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    source: SourceFlags,
    /// Copy the schemas of the registry at these URLs, separated by commas (default: schema.registry.url of --source-config).
    #[arg(long, value_name = "URL", help_heading = "The source")]
    source_registry: Option<String>,
}

fn time(text: &str) -> Result<i64, String> {
    let text = text.trim();
    let now_ms = crate::now_ms();
    instant(&format!("-{text}"), now_ms).or_else(|_| instant(text, now_ms)).map(|time| time.max(0))
}

fn rate(text: &str) -> Result<usize, String> {
    units::size(text.trim().trim_end_matches("/s"))
}

impl MirrorOptions {
    fn settings(&self) -> Result<MirrorSettings, Failure> {
        let mut settings = self.source.settings(self.source_registry.as_deref())?;
        let list = |patterns: &[String]| (!patterns.is_empty()).then(|| patterns.join(","));
        let given = [
            ("topics", list(&self.topics)),
            ("groups", list(&self.groups)),
            ("rate", self.rate.map(|rate| rate.to_string())),
            ("tier", self.tier.then(|| true.to_string())),
            ("acls", self.no_acls.then(|| false.to_string())),
            ("all-acls", self.all_acls.then(|| true.to_string())),
            ("quotas", self.no_quotas.then(|| false.to_string())),
            ("user-groups", self.user_groups.then(|| true.to_string())),
        ];
        for (name, value) in given {
            if value.is_some() {
                settings.insert(name.to_owned(), value);
            }
        }

        super::source::check_lengths(&settings)?;
        Ok(settings)
    }
}

/// Runs `mirror create`.
pub(super) async fn create(CreateArguments { change, from }: CreateArguments) -> Result<(), Failure> {
    let mut settings = change.settings()?;
    if !settings.contains_key(SOURCE) {
        return Err(Failure::Usage("name the cluster to copy with --source HOST:PORT".to_owned()));
    }
    if let Some(from) = from {
        settings.insert("from".to_owned(), Some(from.to_string()));
    }
    let pairs: Vec<_> = settings.iter().filter_map(|(name, value)| Some((name.as_str(), value.as_deref()?))).collect();

    let MirrorOptions { target, dry_run, .. } = &change;
    let admin = target.client().await?.admin();
    let plan = match admin.create_mirror(&target.name, &pairs, *dry_run).await {
        Err(error) if error.code() == Some(ErrorCode::PolicyViolation) && !dry_run => {
            // The error names only the first cause.
            if let Ok(plan) = admin.create_mirror(&target.name, &pairs, true).await {
                findings::warn(&plan.findings);
            }
            return Err(error.into());
        }
        plan => plan?,
    };

    let printed = plan::print(target, &plan, *dry_run);
    let blocking = plan.findings.iter().filter(|finding| finding.severity == Severity::Blocking).count();
    if *dry_run && blocking > 0 {
        let count = wording::count(blocking, "blocking finding");
        return Err(Failure::Unhealthy(format!("the mirror cannot be created, because of {count}")));
    }
    printed
}

/// Runs `mirror alter`.
pub(super) async fn alter(AlterArguments { change, unset }: AlterArguments) -> Result<(), Failure> {
    let mut settings = change.settings()?;
    for name in unset {
        if settings.insert(name.clone(), None).flatten().is_some() {
            return Err(Failure::Usage(format!("{name} is both set and unset: leave out one of them")));
        }
    }
    if settings.is_empty() {
        return Err(Failure::Usage("name a change, as in --topics PATTERNS or --rate 50MiB".to_owned()));
    }

    let MirrorOptions { target, dry_run, .. } = &change;
    let admin = target.client().await?.admin();
    let mirror = admin.describe_mirror(&target.name).await?;
    remove_old_properties(&mut settings, &mirror);
    let pairs: Vec<_> = settings.iter().map(|(name, value)| SettingChange { name, value: value.as_deref() }).collect();
    let changed = admin.alter_mirror(&target.name, &pairs, ChangeMode::dry_run_if(*dry_run)).await?;

    let object = json!({ "mirror": target.name, "result": "changed", "changed": changed, "dry_run": dry_run });
    let names = if changed.is_empty() { "nothing".to_owned() } else { changed.join(", ") };
    let verb = if *dry_run { "would change" } else { "changed" };
    output::changed(target.json, &object, &format!("{verb} {names} of {}", target.subject(&[])))
}

/// Marks a mirror's stored client properties for removal if their address is set again without them. An address is
/// always given together with all its properties.
fn remove_old_properties(settings: &mut MirrorSettings, mirror: &Mirror) {
    for setting in mirror.settings.iter().filter(|setting| !setting.is_default) {
        if setting.name.split_once('.').is_some_and(|(side, _)| settings.contains_key(side)) {
            settings.entry(setting.name.clone()).or_default();
        }
    }
}
