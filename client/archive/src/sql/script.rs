//! The script that creates the views in DuckDB. It has no secret.

use highwater_bucket::url::NAME_IN_ENDPOINT;

use super::checks::{self, Checks};
use super::current::{self, Changes};

/// The SQL template for the latest record of each key. Within a partition, offsets order the records, whatever their
/// timestamps say. A key may be in several partitions after partitions were added, and only timestamps can compare
/// those.
const LATEST: &str = "\
SELECT * FROM (
    SELECT * FROM <topic> WHERE kafka_key IS NOT NULL
    QUALIFY row_number() OVER (PARTITION BY kafka_key, kafka_partition ORDER BY <order>kafka_offset DESC) = 1
  )
  QUALIFY row_number() OVER (PARTITION BY kafka_key ORDER BY kafka_timestamp DESC NULLS LAST, kafka_partition DESC) = 1
    AND NOT kafka_tombstone";

/// The name suffix of the view with the current rows of a database table.
pub const CURRENT: &str = "_current";
/// The name of a Parquet file that has all columns and no rows.
pub(super) const COLUMNS_FILE: &str = "columns.parquet";

/// What the views read.
#[derive(Default)]
pub struct Script {
    pub(super) topic: String,
    /// The absolute path of the temporary files.
    pub(super) folder: String,
    /// The path of a copy of the table's metadata, if it has a snapshot.
    pub(super) metadata: Option<String>,
    pub(super) bucket: Option<Bucket>,
    /// Whether the table has rows of two logs, whose offsets cannot be compared.
    pub(super) repeats: bool,
    /// The columns of the table that have other types in the files.
    pub(super) retyped: Vec<String>,
    /// The names and expressions of the columns that get values from the earlier names of their fields.
    pub(super) merged: Vec<(String, String)>,
    /// The SQL expressions for the view of current rows, if the records are change events.
    pub(super) changes: Option<Changes>,
    pub(super) checks: Checks,
}

/// Where DuckDB finds a table in S3.
pub struct Bucket {
    /// The prefix of the environment variables with the S3 credentials, such as `AWS`.
    pub variables: String,
    /// The index of this table among the query's tables in S3.
    pub index: usize,
    pub name: String,
    /// The key prefix of the table's files.
    pub prefix: String,
    pub region: String,
    pub endpoint: Option<String>,
    /// The file with the CAs of the server.
    pub authorities: Option<String>,
}

impl Script {
    /// Returns the extensions of DuckDB that a table needs. `avro` reads its manifests.
    pub fn extensions(is_in_s3: bool) -> &'static [&'static str] {
        if is_in_s3 { &["avro", "iceberg", "httpfs"] } else { &["avro", "iceberg"] }
    }

    /// Returns the names of the views, as a query writes them.
    pub fn views(&self) -> Vec<String> {
        let endings = ["", "_latest"].into_iter().chain(self.has_changes().then_some(CURRENT));
        endings.map(|ending| self.view(ending)).collect()
    }

    pub fn has_changes(&self) -> bool {
        self.changes.is_some()
    }

    /// Returns why the current rows may differ from those of the database.
    pub fn caveats(&self) -> &[String] {
        self.changes.as_ref().map_or(&[], |changes| &changes.caveats)
    }

    /// Returns the select list for the table, which casts retyped columns to their types in the files. A union alone
    /// would round the decimals of the side with the larger scale.
    fn table_columns(&self) -> String {
        if self.retyped.is_empty() {
            return "*".to_owned();
        }
        let file = quoted_text(&format!("{}/{COLUMNS_FILE}", without_wildcards(&self.folder)));
        let mut casts = Vec::new();
        for name in self.retyped.iter().map(|name| quoted_name(name)) {
            casts.push(format!("cast_to_type({name}, (SELECT {name} FROM read_parquet({file}))) AS {name}"));
        }
        format!("* REPLACE ({})", casts.join(", "))
    }

    fn view(&self, ending: &str) -> String {
        quoted_name(&format!("{}{ending}", self.topic))
    }

    pub fn text(&self) -> String {
        // Otherwise DuckDB spills into the working directory.
        let mut statements = vec![format!("SET temp_directory = {}", quoted_text(&format!("{}/spill", self.folder)))];
        let files = quoted_text(&format!("{}/*.parquet", without_wildcards(&self.folder)));
        let mut rows = format!("SELECT * FROM read_parquet({files}, union_by_name = true, hive_partitioning = false)");
        if let Some(metadata) = &self.metadata {
            statements.extend(Self::extensions(self.bucket.is_some()).iter().map(|name| format!("LOAD {name}")));
            statements.extend(self.bucket.iter().flat_map(Bucket::statements));
            // The copy never changes, so this is one snapshot. Naming that would give its columns, not the table's present ones.
            let columns = self.table_columns();
            rows =
                format!("SELECT {columns} FROM iceberg_scan({})\n  UNION ALL BY NAME\n  {rows}", quoted_text(metadata));
        }

        let rows = checks::replaced(self.merged.iter().map(|(name, cell)| (name, cell.clone())), &rows);

        if self.changes.is_some() || self.checks.has_late_columns() {
            statements.push(current::MACROS.trim_end().to_owned());
        }
        if !self.checks.is_empty() {
            statements.push(checks::MACROS.to_owned());
        }
        let mut create = |view: &str, query: &str| statements.push(format!("CREATE TEMP VIEW {view} AS\n  {query}"));

        // Each view checks its own rows: a record that a newer one has replaced fails no query of the latest records.
        let unchecked = self.view(if self.checks.is_empty() { "" } else { " unchecked" });
        create(&unchecked, &rows);
        if !self.checks.is_empty() {
            create(&self.view(""), &self.checks.checked(&self.topic, &format!("SELECT * FROM {unchecked}")));
        }

        let order = if self.repeats { "kafka_timestamp DESC NULLS LAST, " } else { "" };
        let latest = LATEST.replace("<order>", order).replace("<topic>", &unchecked);
        create(&self.view("_latest"), &self.checks.checked(&self.topic, &latest));
        if let Some(changes) = &self.changes {
            create(&self.view(CURRENT), &changes.query(&unchecked, self.repeats));
        }
        statements.iter().flat_map(|statement| [statement, ";\n"]).collect()
    }
}

impl Bucket {
    fn statements(&self) -> Vec<String> {
        // Each table may have keys of its own, and DuckDB takes the secret with the longest scope. Without any, it would ask AWS.
        let mut scopes = Vec::new();
        for scheme in ["s3", "s3a", "s3n"] {
            scopes.extend(["", &self.prefix].map(|prefix| quoted_text(&format!("{scheme}://{}/{prefix}", self.name))));
        }
        let prefix = &self.variables;
        let mut options = vec![
            "TYPE s3".to_owned(),
            format!("SCOPE [{}]", scopes.join(", ")),
            format!("KEY_ID getenv('{prefix}_ACCESS_KEY_ID'), SECRET getenv('{prefix}_SECRET_ACCESS_KEY')"),
            format!("SESSION_TOKEN getenv('{prefix}_SESSION_TOKEN')"),
            format!("REGION {}", quoted_text(&self.region)),
        ];
        let (server, has_name_in_host) = self.server();
        let (scheme, server) = server.split_once("://").expect("an endpoint is a URL");
        options.push(format!("ENDPOINT {}, USE_SSL {}", quoted_text(server), scheme == "https"));
        options.push(format!("URL_STYLE '{}'", if has_name_in_host { "vhost" } else { "path" }));

        // Some versions check no certificate unless they are told to.
        let mut statements = vec!["SET enable_server_cert_verification = true".to_owned()];
        statements.extend(self.authorities.iter().map(|file| format!("SET ca_cert_file = {}", quoted_text(file))));
        statements.push(format!("CREATE TEMPORARY SECRET highwater_{} (\n  {}\n)", self.index, options.join(",\n  ")));
        statements
    }

    /// Returns the URL of the server, and whether DuckDB should put the bucket's name before its host.
    fn server(&self) -> (String, bool) {
        let Some(endpoint) = &self.endpoint else {
            let domain = if self.region.starts_with("cn-") { "amazonaws.com.cn" } else { "amazonaws.com" };
            // AWS's certificate does not cover host names with more dots.
            return (format!("https://s3.{}.{domain}", self.region), !self.name.contains(['.', '_']));
        };
        match endpoint.split_once(&format!("://{NAME_IN_ENDPOINT}.")) {
            Some((scheme, server)) => (format!("{scheme}://{server}"), true),
            None => (endpoint.trim_end_matches(NAME_IN_ENDPOINT).trim_end_matches('/').to_owned(), false),
        }
    }
}

/// Returns a name as SQL writes it.
pub(super) fn quoted_name(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Returns a string as SQL writes it.
pub(super) fn quoted_text(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

fn without_wildcards(path: &str) -> String {
    path.replace('[', "[[]").replace('*', "[*]").replace('?', "[?]")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secret(name: &str, endpoint: Option<&str>) -> String {
        let (name, region) = (name.to_owned(), "eu-west-1".to_owned());
        Bucket {
            variables: "AWS".into(),
            index: 0,
            prefix: String::new(),
            name,
            region,
            endpoint: endpoint.map(str::to_owned),
            authorities: None,
        }
        .statements()
        .concat()
    }

    #[test]
    fn duckdb_asks_the_server_that_the_table_came_from() {
        for (name, endpoint, server, style) in [
            ("lake", None, "'s3.eu-west-1.amazonaws.com', USE_SSL true", "vhost"),
            ("my.lake", None, "'s3.eu-west-1.amazonaws.com', USE_SSL true", "path"),
            ("lake", Some("http://minio:9000"), "'minio:9000', USE_SSL false", "path"),
            ("lake", Some("https://{bucket}.example"), "'example', USE_SSL true", "vhost"),
            ("lake", Some("https://example/s3/{bucket}"), "'example/s3', USE_SSL true", "path"),
        ] {
            let text = secret(name, endpoint);
            assert!(text.contains(&format!("ENDPOINT {server},\n  URL_STYLE '{style}'")), "{text}");
        }
    }

    #[test]
    fn names_and_paths_are_quoted() {
        let script = Script { topic: "a.\"b".into(), folder: "/it's [*]".into(), ..Script::default() };
        let text = script.text();
        assert!(text.contains("VIEW \"a.\"\"b_latest\" AS") && text.contains("('/it''s [[][*]]/*.parquet'"), "{text}");
        assert!(!text.contains("iceberg"), "without a table, DuckDB needs no extension");
    }
}
