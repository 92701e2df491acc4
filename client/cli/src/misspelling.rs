//! Adds "did you mean" to the failure of a command that names a topic, group, subscription, mirror, transactional id, user or
//! topic setting that does not exist. The cluster lists only names that the user may see.

use std::time::Duration;

use highwater_client::admin::{Admin, ConfigResource};
use highwater_client::internal::suggestion;

use crate::bench::Bench;
use crate::connect::Connect;
use crate::failure::Failure;
use crate::group::Group;
use crate::partition::Partition;
use crate::subscription::Subscription;
use crate::topic::Topic;
use crate::txn::Txn;
use crate::user::User;
use crate::{Verb, block_on, output};

/// How long the search for a similar name may delay the failure.
const TIMEOUT: Duration = Duration::from_secs(3);
/// What comes before the name of an unknown topic setting: in the words of brokers, and of `topic alter --unset`.
const UNKNOWN_SETTING: [&str; 2] = ["Unknown topic config name: ", "unknown topic setting "];

#[derive(Clone, Copy)]
enum Kind {
    Topic,
    Group,
    Subscription,
    Mirror,
    Transaction,
    User,
}

/// The names in the arguments of a command.
pub(crate) struct Named {
    connect: Connect,
    kind: Kind,
    names: Vec<String>,
}

impl Named {
    pub(crate) fn of(verb: &Verb) -> Option<Self> {
        let only = |name: &str| vec![name.to_owned()];
        let any = |name: Option<&String>| name.into_iter().cloned().collect();
        let (connect, kind, names) = match verb {
            Verb::Produce(given) => (&given.connect, Kind::Topic, only(&given.topic())),
            Verb::Consume(given) => (&given.connect, Kind::Topic, given.topics.all()),
            #[cfg(feature = "archive")]
            Verb::Archive(given) => (&given.connect, Kind::Topic, only(given.topic.get())),
            #[cfg(feature = "archive")]
            Verb::Sql(given) => (&given.connect, Kind::Topic, given.topics.all()),
            Verb::Topic(Topic::Create(given)) => (&given.connect, Kind::Topic, given.topics.all()),
            Verb::Topic(Topic::Describe(given)) => (&given.connect, Kind::Topic, given.topics.all()),
            Verb::Topic(Topic::Alter(given)) => (&given.connect, Kind::Topic, given.topics.all()),
            Verb::Topic(Topic::Delete(given)) => (&given.connect, Kind::Topic, given.topics.all()),
            Verb::Topic(Topic::Offsets(given)) => (&given.connect, Kind::Topic, given.topics.all()),
            Verb::Get(given) => (&given.connect, Kind::Topic, only(&given.topic)),
            Verb::Topic(Topic::Copy(given)) if !given.source_cluster.is_given() => {
                (&given.connect, Kind::Topic, only(&given.from))
            }
            Verb::Topic(Topic::Hot(given)) => (&given.connect, Kind::Topic, only(given.topic.get())),
            Verb::Topic(Topic::Trim(given)) => (&given.connect, Kind::Topic, only(given.topic.get())),
            Verb::Topic(Topic::AddPartitions(given)) => (&given.connect, Kind::Topic, only(given.topic.get())),
            Verb::Partition(Partition::List(given)) => (&given.connect, Kind::Topic, any(given.topic.as_ref())),
            Verb::Partition(Partition::Move(given)) => (&given.connect, Kind::Topic, only(&given.topic)),
            Verb::Partition(Partition::TransferLeader(given)) => (&given.connect, Kind::Topic, only(&given.topic)),
            Verb::Bench(Bench::Consume(given)) => (&given.connect, Kind::Topic, only(&given.topic)),
            Verb::Txn(Txn::List(given)) => (&given.connect, Kind::Topic, any(given.topic.as_ref())),
            Verb::Txn(Txn::Describe(given)) => (&given.connect, Kind::Transaction, only(&given.id)),
            Verb::Txn(Txn::Abort(given)) => (&given.connect, Kind::Transaction, only(&given.id)),
            Verb::Group(Group::Describe(given)) => (&given.connect, Kind::Group, only(given.group.get())),
            Verb::Group(Group::Delete(given)) => (&given.connect, Kind::Group, given.groups.all()),
            Verb::Group(Group::Lag(given)) => {
                (&given.connect, Kind::Group, any(given.group.as_ref().or(given.named.as_ref())))
            }
            Verb::Group(Group::Reset(given)) if given.topics.topics.is_empty() => {
                (&given.connect, Kind::Group, only(given.group.get()))
            }
            Verb::Group(Group::Reset(given)) => (&given.connect, Kind::Topic, given.topics.topics.clone()),
            Verb::User(User::Password(given)) => (&given.connect, Kind::User, only(&given.user)),
            Verb::User(User::Delete(given)) => (&given.connect, Kind::User, given.users.clone()),
            Verb::Subscription(command) => {
                let (connect, names) = match &**command {
                    Subscription::Describe(given) => (&given.connect, only(&given.name)),
                    Subscription::Alter(given) => (&given.change.connect, only(&given.change.name)),
                    Subscription::Replay(given) => (&given.connect, only(&given.name)),
                    Subscription::Pause(given) | Subscription::Resume(given) => (&given.connect, given.names.clone()),
                    Subscription::Delete(given) => (&given.names.connect, given.names.names.clone()),
                    Subscription::List(_) | Subscription::Create(_) => return None,
                };
                (connect, Kind::Subscription, names)
            }
            Verb::Mirror(command) => command.target().map(|given| (&given.connect, Kind::Mirror, only(&given.name)))?,
            _ => return None,
        };
        Some(Self { connect: connect.clone(), kind, names })
    }

    /// Adds a suggestion to a failure, if there is one.
    pub(crate) fn explain(&self, mut failure: Failure) -> Failure {
        let is_not_found = matches!(failure, Failure::NotFound(_));
        let (Failure::NotFound(text) | Failure::Error(text) | Failure::Usage(text)) = &mut failure else {
            return failure;
        };
        let setting = UNKNOWN_SETTING.iter().find_map(|words| Some(text.split_once(words)?.1));
        if setting.is_none() && !is_not_found {
            return failure;
        }

        let search = async {
            let admin = self.connect.client().await.ok()?.admin();
            match setting {
                Some(setting) => self.nearest_setting(&admin, setting).await,
                None => self.nearest_name(&admin, text).await,
            }
        };
        if let Ok(Ok(Some(meant))) = block_on(async { Ok(tokio::time::timeout(TIMEOUT, search).await) }) {
            *text = format!("{}; did you mean {}?", text.trim_end_matches('.'), output::escaped(&meant));
        }
        failure
    }

    async fn nearest_name(&self, admin: &Admin, failure: &str) -> Option<String> {
        let known: Vec<String> = match self.kind {
            Kind::Topic => admin.list_topics().await.ok()?.into_iter().map(|topic| topic.name).collect(),
            Kind::Group => admin.list_groups().await.ok()?.into_iter().map(|listing| listing.group).collect(),
            Kind::Subscription => {
                admin.list_subscriptions().await.ok()?.into_iter().map(|subscription| subscription.name).collect()
            }
            Kind::Mirror => admin.describe_mirrors().await.ok()?.into_iter().map(|mirror| mirror.name).collect(),
            Kind::Transaction => admin.list_transactions().await.ok()?.into_iter().map(|listing| listing.id).collect(),
            Kind::User => admin.list_users().await.ok()?.into_iter().map(|user| user.name).collect(),
        };
        // The command may have deleted the names before the one that failed, and one name may be a part of another.
        let missing = self.names.iter().filter(|name| failure.contains(*name) && !known.contains(name));
        suggestion::nearest(missing.max_by_key(|name| name.len())?, known.iter().map(String::as_str))
    }

    async fn nearest_setting(&self, admin: &Admin, setting: &str) -> Option<String> {
        let topic = self.names.first()?;
        let known = match admin.describe_configs(&ConfigResource::Topic(topic.clone()), None, false).await {
            Ok(known) => known,
            Err(_) => admin.settings_of_new_topic(topic).await.ok()?,
        };
        suggestion::nearest(setting, known.iter().map(|entry| entry.name.as_str()))
    }
}
