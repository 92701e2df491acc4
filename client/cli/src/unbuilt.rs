//! Stands for the commands that this program was built without.

use crate::failure::Failure;

/// Any arguments.
#[derive(clap::Args, Clone, Debug)]
pub struct Arguments {
    #[arg(hide = true, trailing_var_arg = true, allow_hyphen_values = true)]
    ignored: Vec<std::ffi::OsString>,
}

pub(crate) fn failure() -> Failure {
    Failure::error(
        "this program was built without the cargo feature `archive`: use a release, or build it with `--features archive`",
    )
}
