//! Prints what a mirror does not copy, and what will not work here.

use highwater_client::admin::{MirrorFinding, Severity};
use serde_json::{Value, json};

use crate::failure::Failure;
use crate::output;

pub(super) fn objects(findings: &[MirrorFinding]) -> Vec<Value> {
    let object = |MirrorFinding { severity, kind, name, message, .. }: &MirrorFinding| json!({ "severity": highwater_common::mirror::severity(*severity), "kind": kind, "name": name, "message": message });
    findings.iter().map(object).collect()
}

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

fn line(MirrorFinding { severity, kind, name, message, .. }: &MirrorFinding) -> String {
    let subject = format!("{kind} {name}");
    output::escaped(&format!("{:<8}  {}: {message}", highwater_common::mirror::severity(*severity), subject.trim_end()))
}
