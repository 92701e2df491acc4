//! Names of topics and groups as arguments. They may stand alone, or follow `--topic` and `--group` as in Kafka's tools.

/// One or more topics.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct TopicNames {
    /// Names of topics.
    #[arg(value_name = "TOPIC", required_unless_present = "topic")]
    topics: Vec<String>,
    /// Name a topic, as in Kafka's tools; repeat for several.
    #[arg(short, long, value_name = "TOPIC")]
    topic: Vec<String>,
}

impl TopicNames {
    pub(crate) fn all(&self) -> Vec<String> {
        [&self.topics[..], &self.topic].concat()
    }
}

/// Exactly one topic.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct TopicName {
    /// Name of the topic.
    #[arg(value_name = "TOPIC", required_unless_present = "topic", conflicts_with = "topic")]
    name: Option<String>,
    /// Name the topic, as in Kafka's tools.
    #[arg(short, long, value_name = "TOPIC")]
    topic: Option<String>,
}

impl TopicName {
    pub(crate) fn get(&self) -> &str {
        self.name.as_ref().or(self.topic.as_ref()).expect("one of them is required")
    }
}

/// One or more groups.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct GroupNames {
    /// Ids of groups.
    #[arg(value_name = "GROUP", required_unless_present = "group")]
    groups: Vec<String>,
    /// Name a group, as in Kafka's tools; repeat for several.
    #[arg(short, long, value_name = "GROUP")]
    group: Vec<String>,
}

impl GroupNames {
    pub(crate) fn all(&self) -> Vec<String> {
        [&self.groups[..], &self.group].concat()
    }
}

/// Exactly one group.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct GroupName {
    /// Id of the group.
    #[arg(value_name = "GROUP", required_unless_present = "group", conflicts_with = "group")]
    name: Option<String>,
    /// Name the group, as in Kafka's tools.
    #[arg(short, long, value_name = "GROUP")]
    group: Option<String>,
}

impl GroupName {
    pub(crate) fn get(&self) -> &str {
        self.name.as_ref().or(self.group.as_ref()).expect("one of them is required")
    }
}
