//! libFuzzer over [`highwater_fuzz::text`].
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| highwater_fuzz::text::run(bytes));
