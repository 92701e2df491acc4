//! `ssl.principal.mapping.rules`: how the name of a certificate becomes the name of a user.

use std::fmt;
use std::sync::LazyLock;

use fancy_regex::RegexBuilder;
use regex::Regex;

use super::java_pattern;

/// Limit for the backtracking steps of a pattern with look-around or back references, for one name.
const MAX_BACKTRACKS: usize = 100_000;

/// Matches one mapping rule with its separator. In patterns and replacements, a backslash escapes a slash.
static RULE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"^\s*(?:DEFAULT|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?))?\s*(?:,|$)").expect("a valid pattern")
});

/// A listener's rules that map certificate names to user names. The first that matches the whole name applies.
#[derive(Clone)]
pub(crate) struct NameRules {
    text: String,
    rules: Vec<NameRule>,
}

#[derive(Clone)]
enum NameRule {
    /// `DEFAULT`: the name stays as it is.
    Keep,
    Replace {
        pattern: Box<fancy_regex::Regex>,
        replacement: Vec<ReplacementPart>,
        case: Case,
    },
}

/// A part of a replacement.
#[derive(Clone)]
enum ReplacementPart {
    Character(char),
    Group(usize),
}

#[derive(Clone, Copy)]
enum Case {
    Same,
    Lower,
    Upper,
}

impl NameRules {
    /// Parses rules as Kafka writes them, separated by commas.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let mut rules = Vec::new();
        let mut rest = text;
        while !rest.is_empty() {
            let wrong = |reason: &str| format!("ssl.principal.mapping.rules {rest}: {reason}");
            let found = RULE.captures(rest).ok_or_else(|| wrong("write RULE:PATTERN/REPLACEMENT/ or DEFAULT"))?;
            if let Some(pattern) = found.get(1) {
                let pattern = compile(pattern.as_str()).map_err(|reason| wrong(&reason))?;
                rules.push(NameRule::Replace {
                    replacement: parse_replacement(&found[2], &pattern).map_err(|reason| wrong(&reason))?,
                    pattern: Box::new(pattern),
                    case: match &found[3] {
                        "L" => Case::Lower,
                        "U" => Case::Upper,
                        _ => Case::Same,
                    },
                });
            } else if found[0].contains("DEFAULT") {
                rules.push(NameRule::Keep);
            }
            rest = &rest[found[0].len()..];
        }
        Ok(Self { text: text.to_owned(), rules })
    }

    /// Maps a certificate's name to a user name. Returns nothing if no rule matches.
    pub(crate) fn apply(&self, name: &str) -> Option<String> {
        for rule in &self.rules {
            let NameRule::Replace { pattern, replacement, case } = rule else { return Some(name.to_owned()) };
            // If it is unknown whether this rule fits, a later one must not decide.
            let Some(found) = pattern.captures(name).ok()? else { continue };

            let mut user = String::new();
            for part in replacement {
                match part {
                    ReplacementPart::Character(character) => user.push(*character),
                    ReplacementPart::Group(group) => {
                        user.push_str(found.get(*group).map_or("", |group| group.as_str()))
                    }
                }
            }
            return Some(match case {
                Case::Same => user,
                Case::Lower => user.to_lowercase(),
                Case::Upper => user.to_uppercase(),
            });
        }
        None
    }
}

fn compile(pattern: &str) -> Result<fancy_regex::Regex, String> {
    let whole = format!("^(?:{})$", java_pattern::translate(pattern)?);
    RegexBuilder::new(&whole).backtrack_limit(MAX_BACKTRACKS).build().map_err(|error| error.to_string())
}

/// Finds `$1` and `${name}`, as Java does: `$12` is group 1 and a 2 if there is no group 12. A group that does not exist
/// is an error, because all clients would be the same user.
fn parse_replacement(text: &str, pattern: &fancy_regex::Regex) -> Result<Vec<ReplacementPart>, String> {
    let digit = |sign: &char| sign.to_digit(10).map(|digit| digit as usize);
    let mut parts = Vec::new();
    let mut signs = text.chars().peekable();
    while let Some(sign) = signs.next() {
        if sign != '$' {
            let character = if sign == '\\' { signs.next() } else { Some(sign) };
            parts.extend(character.map(ReplacementPart::Character));
            continue;
        }
        if signs.next_if_eq(&'{').is_some() {
            let name: String = std::iter::from_fn(|| signs.next_if(|sign| *sign != '}')).collect();
            let is_closed = signs.next().is_some();
            match pattern.capture_names().position(|known| known == Some(&name)) {
                Some(group) if is_closed => parts.push(ReplacementPart::Group(group)),
                _ => return Err(format!("the pattern has no group ${{{name}}}")),
            }
            continue;
        }

        let first = signs.next().as_ref().and_then(digit);
        let mut group = first.ok_or("write $1 or ${name} for a group, and \\$ for the character")?;
        while let Some(longer) = signs.peek().and_then(digit).map(|next| group * 10 + next)
            && longer < pattern.captures_len()
        {
            signs.next();
            group = longer;
        }
        if group >= pattern.captures_len() {
            return Err(format!("the pattern has no group ${group}"));
        }
        parts.push(ReplacementPart::Group(group));
    }
    Ok(parts)
}

impl PartialEq for NameRules {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for NameRules {}

impl fmt::Debug for NameRules {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.text.fmt(to)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The examples of Kafka's documentation and of its tests.
    #[test]
    fn rules_mean_what_they_mean_to_kafka() {
        let rules = r"RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/, RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$/$1@$2/L,
            RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/U";
        let rules = NameRules::parse(rules).expect("good");
        for (name, user) in [
            ("CN=Duke,OU=ServiceUsers,O=Org,C=US", Some("Duke")),
            ("CN=Duke,OU=SME,O=mycp,L=Fulton,ST=MD,C=US", Some("duke@sme")),
            ("cn=duke,OU=JavaSoft,O=Sun Microsystems", Some("DUKE")),
            ("OU=JavaSoft", None),
        ] {
            assert_eq!(rules.apply(name).as_deref(), user, "{name}");
        }
        let names = |rules: &str, name: &str| NameRules::parse(rules).expect(rules).apply(name);
        assert_eq!(names("DEFAULT", "CN=a").as_deref(), Some("CN=a"));
        assert_eq!(names("RULE:^OU=(.*)$/$1/,DEFAULT", "CN=a").as_deref(), Some("CN=a"));
        assert_eq!(names(r"RULE:^CN=(\w+)\/(\w+)$/$2\/$10/", "CN=a/b").as_deref(), Some("b/a0"));
    }

    #[test]
    fn a_rule_that_cannot_be_read_is_rejected() {
        for (rules, reason) in [
            ("RULE:^CN=(.*)$/$1", "write RULE:PATTERN/REPLACEMENT/ or DEFAULT"),
            ("DEFAULT,RULE:a/b/LL", "RULE:a/b/LL: write"),
            ("RULE:(/b/", "unclosed group"),
            ("RULE:^CN=(.*)$/$2/", "no group $2"),
            ("RULE:^CN=(?<cn>.*)$/${name}/", "no group ${name}"),
            ("RULE:^CN=(?<cn>.*)$/$cn/", "write $1 or ${name}"),
        ] {
            let error = NameRules::parse(rules).expect_err(rules);
            assert!(error.contains(reason), "{error}");
        }
    }

    /// A named group gave every client the user `${cn}`, and the other rules stopped the start.
    #[test]
    fn rules_have_javas_syntax() {
        for rule in [
            r"RULE:^CN=(?<cn>[^,]+).*$/${cn}/",
            r"RULE:^CN=([\w-.]+).*$/$1/",
            r"RULE:^CN=(?!admin)([^,]+).*$/$1/",
            r"RULE:^CN=(\p{Alnum}+).*$/$1/",
            r"RULE:^(?<kind>CN)=(\w+).*$/$2/",
        ] {
            assert_eq!(NameRules::parse(rule).expect(rule).apply("CN=orders,OU=shop").as_deref(), Some("orders"));
        }
    }

    #[test]
    fn a_name_that_takes_too_long_gets_no_user() {
        let rules = NameRules::parse(r"RULE:^CN=((?=a)a+)+\1b$/guest/,DEFAULT").expect("good");
        assert_eq!(rules.apply(&format!("CN={}", "a".repeat(60))), None);
    }
}
