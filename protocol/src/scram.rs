//! SCRAM credentials: their salts, in the form that Java's tool gives them, the outcomes of an import, and the
//! steps of a rotation.

/// Random bytes of a salt.
pub const SALT_BYTES: usize = 17;
/// The mask for the first byte of a salt: Java's tool draws 130 random bits in all.
const FIRST_BITS: u8 = 0b11;

/// Formats 130 random bits as a SCRAM salt in base 36, as Kafka's Java tool does. All salts must have this form,
/// including the fake ones for users that do not exist, or a salt would reveal which users exist.
pub fn salt(mut bits: [u8; SALT_BYTES]) -> String {
    bits[0] &= FIRST_BITS;
    let mut digits = Vec::new();
    while bits.iter().any(|byte| *byte > 0) {
        // One step of a long division.
        let mut rest = 0;
        for byte in &mut bits {
            let value = rest << 8 | u32::from(*byte);
            *byte = u8::try_from(value / 36).expect("the rest is below 36");
            rest = value % 36;
        }
        digits.push(char::from_digit(rest, 36).expect("the rest is below 36"));
    }
    digits.iter().rev().collect()
}

/// What ImportUsers did with a user.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum ImportOutcome {
    /// The user is new.
    Created = 1,
    /// The user had these keys already.
    Unchanged = 2,
    /// The user had other keys, and has the imported ones now.
    Replaced = 3,
    /// The user has other keys, and keeps them.
    Kept = 4,
}

impl ImportOutcome {
    /// Returns the outcome's number in a response.
    pub fn number(self) -> i8 {
        self as i8
    }

    /// Finds an outcome by its number.
    pub fn from_number(number: i8) -> Option<Self> {
        [Self::Created, Self::Unchanged, Self::Replaced, Self::Kept]
            .into_iter()
            .find(|outcome| outcome.number() == number)
    }

    /// Returns the outcome's name, as the command line prints it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Created => "created",
            Self::Unchanged => "unchanged",
            Self::Replaced => "replaced",
            Self::Kept => "kept",
        }
    }
}

/// What a RotatePassword request does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RotationStep {
    /// Changes nothing. The response has the user's salts, and says whether the request has one of the two passwords of
    /// a rotation.
    Check = 0,
    /// Sets the new password, and keeps the old one.
    Start = 1,
    /// Revokes the old password.
    Finish = 2,
}

impl RotationStep {
    /// Returns the step's number in a request.
    pub fn number(self) -> i8 {
        self as i8
    }

    /// Finds a step by its number.
    pub fn from_number(number: i8) -> Option<Self> {
        [Self::Check, Self::Start, Self::Finish].into_iter().find(|step| step.number() == number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn salts_have_the_form_of_javas_tool() {
        assert_eq!(salt([0xff; SALT_BYTES]), "1omfro7zwmumr3umxudzyj6scf");
        assert_eq!(salt([0; SALT_BYTES]), "");
    }
}
