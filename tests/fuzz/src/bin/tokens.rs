//! libFuzzer over [`highwater_fuzz::tokens`].
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| highwater_fuzz::tokens::run(bytes));
