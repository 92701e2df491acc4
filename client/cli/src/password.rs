//! Passwords: typed at the terminal, read from files, or made.

use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;

use highwater_text::file::{read_secret, secret_of};
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};

use crate::failure::Failure;
use crate::input;

/// Characters of a generated password: 190 bits, which nobody guesses.
const LENGTH: usize = 32;
const LETTERS: &[u8; 62] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

/// Asks for a password without showing it.
pub(crate) fn ask(user: &str) -> Result<String, Failure> {
    let Ok(mut terminal) = File::options().read(true).write(true).open("/dev/tty") else {
        let advice = "use --password-file or HIGHWATER_PASSWORD";
        return Err(Failure::Usage(format!("there is no terminal to ask for the password of {user}: {advice}")));
    };
    let shown = tcgetattr(&terminal).map_err(std::io::Error::from)?;
    let mut hidden = shown.clone();
    hidden.local_modes.remove(LocalModes::ECHO);
    write!(terminal, "Password of {user}: ")?;
    tcsetattr(&terminal, OptionalActions::Flush, &hidden).map_err(std::io::Error::from)?;
    let mut typed = String::new();
    let read = BufReader::new(&terminal).read_line(&mut typed);
    tcsetattr(&terminal, OptionalActions::Flush, &shown).map_err(std::io::Error::from)?;
    writeln!(terminal)?;
    read?;
    Ok(line(&typed))
}

/// Reads a password from a file, or from standard input if the name is `-`.
pub(crate) fn read(file: &Path) -> Result<String, Failure> {
    let read = if file.as_os_str() == "-" { secret_of(std::io::stdin()) } else { read_secret(file) };
    read.map_err(|error| input::unreadable(file, &error))
}

/// Reads a password from a variable. `source` is the flag or key that names it.
pub(crate) fn of_variable(name: &str, source: &str) -> Result<String, String> {
    std::env::var(name).map(|text| line(&text)).map_err(|_| {
        // Anything else may be the password itself.
        let is_name = name
            .chars()
            .all(|character| character.is_ascii_uppercase() || character.is_ascii_digit() || character == '_');
        let variable = if is_name && !name.is_empty() { name.to_owned() } else { format!("that {source} names") };
        format!("the variable {variable} is not set")
    })
}

/// Returns a text without what editors add to it: a line break, and a byte-order mark.
pub(crate) fn line(text: &str) -> String {
    text.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']).to_owned()
}

/// Makes a password of letters and digits, which needs no quotes anywhere.
pub(crate) fn generate() -> Result<String, Failure> {
    let mut password = String::new();
    while password.len() < LENGTH {
        let mut random = [0u8; LENGTH];
        getrandom::fill(&mut random).map_err(|error| Failure::error(error.to_string()))?;
        // A quarter of a byte's values is left out, so that each letter is as likely as the others.
        let letters = random.iter().filter_map(|byte| LETTERS.get(usize::from(byte >> 2)));
        password.extend(letters.take(LENGTH - password.len()).map(|letter| char::from(*letter)));
    }
    Ok(password)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generated_passwords_are_long_and_differ() {
        let one = generate().expect("random");
        let other = generate().expect("random");
        assert!(one.len() == LENGTH && one != other && one.bytes().all(|letter| letter.is_ascii_alphanumeric()));
    }
}
