//! Generates the tables of `docs/reference/configuration.md` from the declarations of the settings.

use std::path::Path;

use highwater_core::config::declared::{
    broker, coordinator, group, security, share_coordinator, tiering, topic, topic_tiering,
};
use highwater_core::config::{ConfigDef, ConfigType, table};

use super::keys;

const START: &str = "<!-- generated: ";
const END: &str = "<!-- end of the generated table -->";

/// The tables of the settings reference page: each one's name, column layout and settings.
const TABLES: [(&str, Layout, &[&ConfigDef]); 9] = [
    ("own keys", Layout::AtStart, keys::ALL),
    ("topic", Layout::Inherited, topic::ALL),
    ("topic tiering", Layout::Inherited, topic_tiering::ALL),
    ("tiering", Layout::Node, tiering::ALL),
    ("node", Layout::Node, broker::ALL),
    ("security", Layout::AtStart, security::ALL),
    ("coordinator", Layout::Node, coordinator::ALL),
    ("share coordinator", Layout::Node, share_coordinator::ALL),
    ("group", Layout::Inherited, group::ALL),
];

#[derive(Clone, Copy)]
enum Layout {
    /// Settings that a node reads only when it starts.
    AtStart,
    /// Settings of a node, of which some are live.
    Node,
    /// Settings of a topic or a group, which may default to those of the node.
    Inherited,
}

fn page_with_tables(page: &str) -> String {
    let mut page = page.to_owned();
    for (name, layout, settings) in TABLES {
        let (before, rest) = page.split_once(&format!("{START}{name} -->")).expect(name);
        let (_, after) = rest.split_once(END).expect(name);
        page = format!("{before}{START}{name} -->\n\n{}\n{END}{after}", markdown_table(layout, settings));
    }
    page
}

fn markdown_table(layout: Layout, settings: &[&ConfigDef]) -> String {
    let mut table = match layout {
        Layout::AtStart => "| Setting | Default | Values | Meaning |\n|---|---|---|---|\n",
        Layout::Node => "| Setting | Default | Values | Live | Meaning |\n|---|---|---|---|---|\n",
        Layout::Inherited => "| Setting | Default | Values | Node | Meaning |\n|---|---|---|---|---|\n",
    }
    .to_owned();

    for setting in settings.iter().filter(|setting| setting.has_effect()) {
        let mut cells = vec![name(setting), default(setting), values(setting)];
        match layout {
            Layout::AtStart => {}
            Layout::Node => cells.push(if setting.is_live() { "yes" } else { "no" }.to_owned()),
            Layout::Inherited => cells.push(quoted(setting.synonyms)),
        }
        cells.push(setting.markdown().to_owned());
        table += &format!("| {} |\n", cells.join(" | "));
    }
    table
}

fn name(setting: &ConfigDef) -> String {
    let mark = if setting.is_highwater_only { " †" } else { "" };
    let flag = setting.flag.map(|flag| format!(", `{flag}`")).unwrap_or_default();
    format!("`{}`{mark}{flag}", setting.name)
}

fn default(setting: &ConfigDef) -> String {
    match setting.default.unwrap_or_default() {
        "" => "none".to_owned(),
        "2147483647" | "9223372036854775807" | "1.7976931348623157E308" => "no limit".to_owned(),
        text => quoted(&[text]),
    }
}

fn values(setting: &ConfigDef) -> String {
    if let Some(range) = setting.range.describe() {
        return range;
    }
    match setting.kind {
        _ if !setting.words.is_empty() => quoted(setting.words),
        ConfigType::Short | ConfigType::Int | ConfigType::Long => "integer".to_owned(),
        ConfigType::Double => "number".to_owned(),
        ConfigType::List => "list".to_owned(),
        ConfigType::Password => "secret".to_owned(),
        ConfigType::Boolean | ConfigType::Text | ConfigType::Class => "text".to_owned(),
    }
}

/// Formats words as code. Of the name of a Java class, it keeps only the last part.
fn quoted(words: &[&str]) -> String {
    let mut quoted = Vec::new();
    for word in words {
        match word.rsplit_once('.') {
            Some((_, class)) if word.starts_with("io.") || word.starts_with("org.") => {
                quoted.push(format!("`….{class}`"))
            }
            _ => quoted.push(format!("`{word}`")),
        }
    }
    quoted.join(", ")
}

#[test]
fn the_page_has_the_tables_of_the_declarations() {
    let page = include_str!("../../../../docs/reference/configuration.md");
    let generated = page_with_tables(page);
    if std::env::var_os("REWRITE").is_some() {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/reference/configuration.md");
        std::fs::write(path, &generated).expect("writes");
    } else {
        assert!(page == generated, "run this test with REWRITE=1 to update docs/reference/configuration.md");
    }

    for setting in table::TOPIC.iter().chain(table::BROKER.iter()).chain(table::GROUP.iter()) {
        let is_listed = generated.contains(&format!("`{}`", setting.name));
        assert_eq!(is_listed, setting.has_effect(), "{}", setting.name);
    }
}
