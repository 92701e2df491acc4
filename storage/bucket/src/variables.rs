//! The environment variables with the credentials and the address of a bucket.

/// A function that returns the value of an environment variable.
pub type Variables<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Returns a value without the spaces around it, if anything is left.
pub(crate) fn unless_blank(value: String) -> Option<String> {
    let value = value.trim();
    if value.is_empty() { None } else { Some(value.to_owned()) }
}
