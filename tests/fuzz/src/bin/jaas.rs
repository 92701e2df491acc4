//! libFuzzer over [`highwater_fuzz::jaas`].
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| highwater_fuzz::jaas::run(bytes));
