//! The names that new users may have.

/// Checks the name of a new user. In ACLs, `User:` before a name means nothing, and `*` means all users.
pub fn parse(name: &str) -> Result<String, String> {
    match name {
        "" => Err("the name is empty".to_owned()),
        "*" => Err("it stands for all users: choose another name".to_owned()),
        _ if name.starts_with("User:") => Err("leave out User:".to_owned()),
        _ => Ok(name.to_owned()),
    }
}
