//! Metrics in Prometheus' text format.

use std::fmt::Write;

/// A page of metrics in Prometheus' text format, as far as it is written.
#[derive(Default)]
pub struct Page(pub String);

impl Page {
    pub fn family(&mut self, name: &str, kind: &str, help: &str) {
        writeln!(self.0, "# HELP {name} {help}\n# TYPE {name} {kind}").expect("writes to a string");
    }

    pub fn sample(&mut self, name: &str, label: &str, value: impl std::fmt::Display) {
        let label = if label.is_empty() { String::new() } else { format!("{{{label}}}") };
        writeln!(self.0, "{name}{label} {value}").expect("writes to a string");
    }

    /// Writes a gauge with one sample for each item that has a value.
    pub fn each<T>(&mut self, name: &str, help: &str, items: &[(String, T)], value: impl Fn(&T) -> Option<i64>) {
        self.family(name, "gauge", help);
        for (labels, item) in items {
            if let Some(value) = value(item) {
                self.sample(name, labels, value);
            }
        }
    }

    pub fn counter(&mut self, name: &str, help: &str, value: impl std::fmt::Display) {
        self.family(name, "counter", help);
        self.sample(name, "", value);
    }

    pub fn gauge(&mut self, name: &str, help: &str, value: impl std::fmt::Display) {
        self.family(name, "gauge", help);
        self.sample(name, "", value);
    }
}

/// Escapes a text for use as the value of a label.
pub fn escape_label(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}
