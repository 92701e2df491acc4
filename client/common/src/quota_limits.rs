//! The limits of a quota as people write them: `produce=10MiB`.

use crate::units;

/// Limits, each with the name that Kafka gives it.
pub const LIMITS: [(&str, &str); 5] = [
    ("produce", "producer_byte_rate"),
    ("consume", "consumer_byte_rate"),
    ("requests", "request_percentage"),
    ("partitions", "controller_mutation_rate"),
    ("connections", "connection_creation_rate"),
];

/// Returns Kafka's name of a limit that is written with either name.
pub fn kafkas_name(text: &str) -> Result<String, String> {
    let known = LIMITS.iter().find(|(own, kafkas)| text == *own || text == *kafkas);
    known.map(|(_, kafkas)| (*kafkas).to_owned()).ok_or_else(|| {
        let names = LIMITS.map(|(own, _)| own).join(", ");
        format!("{text} is not a limit: write one of {names}")
    })
}

/// Parses `produce=10MiB` into Kafka's name of the limit and its value.
pub fn parse(text: &str) -> Result<(String, f64), String> {
    let (name, value) = text.split_once('=').ok_or("write LIMIT=VALUE, as in produce=10MiB")?;
    let name = kafkas_name(name)?;
    let number = if name.ends_with("byte_rate") {
        // No client has a rate at which the conversion would matter.
        units::size(value.strip_suffix("/s").unwrap_or(value))? as f64
    } else {
        value.parse().map_err(|_| format!("{value} is not a number"))?
    };
    if number > 0.0 { Ok((name, number)) } else { Err(format!("{value} is not above 0; `acl deny` stops a user")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_are_parsed() {
        assert_eq!(parse("produce=10MiB/s"), Ok(("producer_byte_rate".to_owned(), 10_485_760.0)));
        assert_eq!(parse("request_percentage=12.5"), Ok(("request_percentage".to_owned(), 12.5)));
        for wrong in ["speed=1", "produce", "produce=0", "produce=ten", "requests=-1", "requests=NaN"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }
}
