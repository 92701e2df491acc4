//! Who uses S3, and so which settings an error advises to change.

/// The program that sends the requests.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum User {
    /// The requests come from a broker node, which is configured by settings.
    Node,
    /// The requests come from a CLI command, which is configured by flags and environment variables.
    Command,
}

/// The names that error messages use for the program and its settings.
pub(super) struct Words {
    pub(super) user: &'static str,
    pub(super) bucket: &'static str,
    pub(super) region: &'static str,
    pub(super) endpoint: &'static str,
    /// How to pass environment variables to the program, in the words of an error message.
    pub(super) start: &'static str,
    pub(super) restart: &'static str,
    pub(super) instance: &'static str,
}

impl User {
    pub(super) fn words(self) -> &'static Words {
        match self {
            Self::Node => &Words {
                user: "the node",
                bucket: "remote.bucket",
                region: "remote.region",
                endpoint: "remote.endpoint",
                start: "start it",
                restart: "restart the node",
                instance: "remote.credentials=instance",
            },
            Self::Command => &Words {
                user: "the command",
                bucket: "its name",
                region: "--s3-region",
                endpoint: "--s3-endpoint",
                start: "run it",
                restart: "run the command again",
                instance: "--instance-credentials",
            },
        }
    }
}
