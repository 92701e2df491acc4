//! Prints what a mirror does not copy, and what will not work here.

use highwater_client::admin::{Admin, MirrorFinding, Severity};

use crate::failure::Failure;
use crate::output;

/// Prints all findings as a part of a report.
pub(super) fn print(findings: &[MirrorFinding]) -> Result<(), Failure> {
    if findings.is_empty() {
        return Ok(());
    }
    output::line("")?;
    findings.iter().try_for_each(|finding| output::line(&line(finding)))
}

/// Prints the findings that need an operator to standard error.
pub(super) fn warn(findings: &[MirrorFinding]) {
    for finding in findings.iter().filter(|finding| finding.severity > Severity::Info) {
        eprintln!("{}", line(finding));
    }
}

/// Prints all findings of a mirror to standard error, because they disappear with its promotion. Errors are ignored: a
/// mirror that cannot be described must still be promotable.
pub(super) async fn print_before_promotion(admin: &Admin, name: &str) {
    let Ok(mirror) = admin.describe_mirror(name).await else { return };
    for finding in &mirror.findings {
        eprintln!("{}", line(finding));
    }
}

fn line(MirrorFinding { severity, kind, name, message, .. }: &MirrorFinding) -> String {
    let subject = format!("{kind} {name}");
    output::escaped(&format!("{:<8}  {}: {message}", highwater_common::mirror::severity(*severity), subject.trim_end()))
}
