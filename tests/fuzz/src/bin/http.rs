//! libFuzzer over [`highwater_fuzz::http`].
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| highwater_fuzz::http::run(bytes));
