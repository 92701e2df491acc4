//! The `highwater` program, and the broker as a library. Cargo builds the program for this test, so `--test broker` also
//! provides it to the tests of other packages.

mod command_line;
mod example;
mod in_process;
mod inspect;
mod ports;
mod running;
