//! Generates the console's `api.ts` and the schemas in `openapi.json` from the structs of the responses.
//!
//! `schemars` derives a JSON Schema from each struct, and both files are printed from those schemas. A test fails if a
//! committed file differs. With `REWRITE=1`, it writes the file instead.

pub(super) mod names;
mod openapi;
mod schemas;
mod typescript;

use std::path::{Path, PathBuf};

const API_TS: &str = "broker/web/console/src/api.ts";
const OPENAPI_JSON: &str = "broker/web/src/http/openapi.json";

#[test]
fn the_types_of_the_console_are_current() {
    check(API_TS, &typescript::file());
}

#[test]
fn the_schemas_of_the_http_api_are_current() {
    check(OPENAPI_JSON, &openapi::with_current_schemas(&read(OPENAPI_JSON)));
}

fn check(file: &str, generated: &str) {
    if std::env::var_os("REWRITE").is_some() {
        std::fs::write(path(file), generated).expect("writes");
    }
    assert!(read(file) == generated, "run this test with REWRITE=1 to update {file}");
}

fn read(file: &str) -> String {
    std::fs::read_to_string(path(file)).expect("reads")
}

fn path(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(file)
}
