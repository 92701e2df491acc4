//! libFuzzer over [`highwater_fuzz::properties`].
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| highwater_fuzz::properties::run(bytes));
