//! Parses Java's login configuration (JAAS), as Kafka uses it: `MODULE required KEY="VALUE" …;`, in a file in sections
//! such as `KafkaServer { … };`.

use std::collections::BTreeMap;
use std::iter::Peekable;
use std::str::CharIndices;

/// The words that Java allows after the class.
const FLAGS: [&str; 4] = ["required", "requisite", "sufficient", "optional"];

/// A login module with its options. It has no `Debug`, because they contain passwords.
#[derive(Clone, PartialEq, Eq)]
pub struct LoginModule {
    /// The class with its package.
    pub class: String,
    /// The options by name. The last one of a name counts.
    pub options: BTreeMap<String, String>,
}

impl LoginModule {
    /// Returns the class without its package, as in `PlainLoginModule`.
    pub fn name(&self) -> &str {
        self.class.rsplit('.').next().unwrap_or_default()
    }
}

#[derive(PartialEq, Eq)]
enum Token {
    Word(String),
    /// A punctuation token: one of `{ } = ;`
    Sign(char),
}

/// Parses the value of `sasl.jaas.config`.
pub fn parse_modules(text: &str) -> Result<Vec<LoginModule>, String> {
    let mut tokens = tokens(text)?.into_iter().peekable();
    let mut modules = Vec::new();
    while tokens.peek().is_some() {
        modules.push(module(&mut tokens)?);
    }
    Ok(modules)
}

/// Parses a file, and returns the modules of the first of these sections that it has.
pub fn parse_section(text: &str, names: &[&str]) -> Result<Option<Vec<LoginModule>>, String> {
    let mut tokens = tokens(text)?.into_iter().peekable();
    let mut sections = BTreeMap::new();
    while let Some(token) = tokens.next() {
        let (Token::Word(name), Some(Token::Sign('{'))) = (token, tokens.next()) else {
            return Err("expected a section, as in KafkaServer { … };".to_owned());
        };
        let mut modules = Vec::new();
        while tokens.next_if_eq(&Token::Sign('}')).is_none() {
            modules.push(module(&mut tokens)?);
        }
        if tokens.next() != Some(Token::Sign(';')) {
            return Err("a section does not end with };".to_owned());
        }
        sections.insert(name, modules);
    }
    Ok(names.iter().find_map(|name| sections.remove(*name)))
}

/// Parses one JAAS login module. Errors name the class only if a control flag follows it, and refer to options by
/// number, because after a stray quotation mark any other word may be part of a password.
fn module(tokens: &mut impl Iterator<Item = Token>) -> Result<LoginModule, String> {
    let class = match (tokens.next(), tokens.next()) {
        (Some(Token::Word(class)), Some(Token::Word(flag))) if is_flag(&flag) => class,
        _ => return Err("expected a login module and a word such as \"required\"".to_owned()),
    };

    let mut options = BTreeMap::new();
    loop {
        let key = match tokens.next() {
            Some(Token::Sign(';')) => return Ok(LoginModule { class, options }),
            Some(Token::Word(key)) => key,
            _ => return Err(format!("{class} does not end with a semicolon")),
        };
        let (Some(Token::Sign('=')), Some(Token::Word(value))) = (tokens.next(), tokens.next()) else {
            return Err(format!("option {} of {class} has no value; write NAME=\"VALUE\"", options.len() + 1));
        };
        options.insert(key, value);
    }
}

fn is_flag(word: &str) -> bool {
    FLAGS.iter().any(|flag| flag.eq_ignore_ascii_case(word))
}

fn tokens(text: &str) -> Result<Vec<Token>, String> {
    let mut tokens = Vec::new();
    let mut rest = text.trim_start();
    while let Some(first) = rest.chars().next() {
        let after = &rest[first.len_utf8()..];
        rest = match first {
            '{' | '}' | '=' | ';' => {
                tokens.push(Token::Sign(first));
                after
            }
            '"' | '\'' => {
                let (word, after) = quoted(after, first).ok_or("a quotation mark has no counterpart")?;
                tokens.push(Token::Word(word));
                after
            }
            '\u{2018}'..='\u{201e}' => return Err("a quotation mark is curly; write \" instead".to_owned()),
            '/' if after.starts_with('/') => after.split_once(['\n', '\r']).map_or("", |(_, after)| after),
            '/' if after.starts_with('*') => {
                let (_comment, after) = after[1..].split_once("*/").ok_or("a comment has no end")?;
                after
            }
            _ => {
                // A value without quotation marks may be Base64, which ends with `=`.
                let ends = if tokens.last() == Some(&Token::Sign('=')) { ";\"'" } else { "{}=;\"'" };
                let end = rest.find(|sign: char| sign.is_whitespace() || ends.contains(sign));
                let (word, after) = rest.split_at(end.unwrap_or(rest.len()));
                tokens.push(Token::Word(word.to_owned()));
                after
            }
        };
        rest = rest.trim_start();
    }
    Ok(tokens)
}

/// Returns a quoted text, with Java's escapes replaced, and what follows it.
fn quoted(text: &str, quote: char) -> Option<(String, &str)> {
    let mut word = String::new();
    let mut signs = text.char_indices().peekable();
    while let Some((at, sign)) = signs.next() {
        match sign {
            '\\' => word.push(escape(&mut signs)?),
            _ if sign == quote => return Some((word, &text[at + 1..])),
            _ => word.push(sign),
        }
    }
    None
}

/// Reads what follows a backslash.
fn escape(signs: &mut Peekable<CharIndices<'_>>) -> Option<char> {
    Some(match signs.next()?.1 {
        'a' => '\u{7}',
        'b' => '\u{8}',
        'f' => '\u{c}',
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'v' => '\u{b}',
        first @ '0'..='7' => {
            let mut code = first.to_digit(8)?;
            // The largest octal number is 377.
            let more_digits = if first <= '3' { 2 } else { 1 };
            for _ in 0..more_digits {
                let Some((_, digit)) = signs.next_if(|(_, sign)| sign.is_digit(8)) else { break };
                code = code * 8 + digit.to_digit(8)?;
            }
            char::from_u32(code)?
        }
        other => other,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(modules: &[LoginModule]) -> String {
        let one = |module: &LoginModule| format!("{} {:?}", module.class, module.options);
        modules.iter().map(one).collect::<Vec<_>>().join(" | ")
    }

    #[test]
    fn modules_are_read_as_java_reads_them() {
        let text = "a.B required\n  username = \"admin\" user_a=\"x;{= \\\"y\\\\\" // no\n /* no */ user_b='z\\101\\r' n=YQ==;\
                    c.D OPTIONAL; // no";
        let modules = parse_modules(text).expect("good");
        assert_eq!(
            shown(&modules),
            r#"a.B {"n": "YQ==", "user_a": "x;{= \"y\\", "user_b": "zA\r", "username": "admin"} | c.D {}"#
        );
        assert_eq!(modules[0].name(), "B");
    }

    #[test]
    fn a_file_has_sections() {
        let file = "Client { x.Y required password=\"a\"; };\nKafkaServer {\n  a.B required\n  user_a=\"1\";\n  c.D required;\n};\n";
        let found = parse_section(file, &["inside.KafkaServer", "KafkaServer"]).expect("good").expect("is there");
        assert_eq!(shown(&found), r#"a.B {"user_a": "1"} | c.D {}"#);
        assert!(parse_section(file, &["KafkaClient"]).expect("good").is_none());
    }

    #[test]
    fn errors_do_not_show_passwords() {
        for (text, reason) in [
            ("a.B required user_a=\"s3cret\"", "a.B does not end with a semicolon"),
            ("a.B required user_a=\"s3cret;", "a quotation mark has no counterpart"),
            ("a.B required user_a \"s3cret\";", "option 1 of a.B has no value"),
            ("a.B required user_a=my s3cret;", "option 2 of a.B has no value"),
            ("a.B required user_a=my;s3cret word", "expected a login module"),
            ("a.B required user_a=“s3cret”;", "curly"),
            ("a.B;", "expected a login module"),
        ] {
            let error = parse_modules(text).err().expect(reason);
            assert!(error.contains(reason) && !error.contains("s3cret"), "{error}");
        }
        assert!(!parse_section("s3cret", &[]).err().expect("no section").contains("s3cret"));
    }
}
