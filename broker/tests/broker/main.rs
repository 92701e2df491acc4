//! The `highwater` program, and the broker as a library.

mod command_line;
mod example;
mod in_process;
mod inspect;
mod running;
