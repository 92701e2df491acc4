//! Tests the bucket before a request chooses it, or begins to rely on it.

use highwater_bucket::url::BucketUrl;
use highwater_core::config::declared::tiering::{REMOTE_BUCKET, REMOTE_REGION};
use highwater_core::config::declared::topic_tiering::REMOTE_STORAGE_ENABLE;
use highwater_core::controller::image::{Image, ResourceType};
use highwater_features::server::Server;
use highwater_services::base::actions::Actions;
use highwater_services::bucket::{Buckets, Choice};

use super::{Answer, RequestContext};
use crate::api::limits::BUCKET_TEST_WAIT;

/// A setting of a resource, and the new value that a request gives it.
pub(crate) struct NewSetting<'a> {
    pub(crate) resource_type: i8,
    pub(crate) resource: &'a str,
    pub(crate) name: &'a str,
    pub(crate) value: &'a str,
}

/// The access test of an object storage bucket that a request needs. A request has at most one, for all its resources.
#[derive(Default)]
pub(crate) struct BucketTest {
    choice: Option<Choice>,
    /// The positions in the request of the resources that are rejected if the test fails.
    resources: Vec<usize>,
}

/// The resources of a request that are rejected, by their positions in ascending order, and why.
#[derive(Default)]
pub(crate) struct Rejected {
    pub(crate) resources: Vec<usize>,
    pub(crate) cause: String,
}

impl BucketTest {
    /// Records a new setting of the resource at `position` in the request, and schedules the access test if the setting
    /// changes the bucket or turns on tiering. Positions must not decrease from call to call.
    pub(crate) fn add(&mut self, buckets: &Buckets, image: &Image, position: usize, setting: &NewSetting<'_>) {
        let value = setting.value.trim();
        let choice = match (ResourceType::from_number(setting.resource_type), setting.name) {
            // The controller rejects a folder, and no client may have a node write to one of its choice.
            (Some(ResourceType::Broker), name) if name == REMOTE_BUCKET.name() && !is_folder(value) => {
                Choice { url: value.to_owned(), ..self.choice_so_far(buckets) }
            }
            (Some(ResourceType::Broker), name) if name == REMOTE_REGION.name() => {
                Choice { region: value.to_owned(), ..self.choice_so_far(buckets) }
            }
            (Some(ResourceType::Topic), name) if name == REMOTE_STORAGE_ENABLE.name() => {
                let turns_on = REMOTE_STORAGE_ENABLE.parse(value) == Some(true) && !image.is_tiered(setting.resource);
                if !turns_on || buckets.has_passed() {
                    return;
                }
                self.choice_so_far(buckets)
            }
            _ => return,
        };
        self.choice = Some(choice);
        self.resources.push(position);
    }

    /// Records that the resource at `position` removes `remote.bucket`. Schedules the access test if the bucket from
    /// the node's own configuration takes effect as a result.
    pub(crate) fn add_unset(&mut self, buckets: &Buckets, position: usize, resource_type: i8, resource: &str) {
        let is_cluster = ResourceType::from_number(resource_type) == Some(ResourceType::Broker) && resource.is_empty();
        let Some(url) = buckets.own_url() else { return };
        if is_cluster && url != buckets.choice().url {
            self.choice = Some(Choice { url, ..self.choice_so_far(buckets) });
            self.resources.push(position);
        }
    }

    /// Returns the node's bucket configuration with the settings that were added so far applied.
    fn choice_so_far(&self, buckets: &Buckets) -> Choice {
        self.choice.clone().unwrap_or_else(|| buckets.choice())
    }

    /// Calls `handle` after the bucket's access test, or at once if no test is needed.
    pub(crate) fn before(
        self,
        context: &RequestContext,
        actions: &mut Actions,
        handle: impl FnOnce(&RequestContext, Rejected, &mut Actions) -> Answer + Send + 'static,
    ) -> Answer {
        let Some(choice) = self.choice else { return handle(context, Rejected::default(), actions) };
        let context = context.clone();
        Answer::Preparing(Box::pin(async move {
            let rejected = match check(&context.server, &choice).await {
                Ok(()) => Rejected::default(),
                Err(cause) => Rejected { resources: self.resources, cause },
            };
            context.server.cluster().act(|actions| handle(&context, rejected, actions))
        }))
    }
}

impl Rejected {
    /// Removes the rejected resources from those of the request, and returns them.
    pub(crate) fn take<T>(&self, resources: &mut Vec<T>) -> Vec<T> {
        let mut positions = 0..;
        let rejected = resources.extract_if(.., |_| {
            positions.next().is_some_and(|position| self.resources.binary_search(&position).is_ok())
        });
        rejected.collect()
    }
}

async fn check(server: &Server, choice: &Choice) -> Result<(), String> {
    let buckets = server.data().buckets();
    test_in_time(buckets, choice).await.map_err(|cause| format!("the bucket does not work: {cause}"))?;

    let present = buckets.choice();
    let image = server.image();
    let Some(topic) = image.tiered_topics().next() else { return Ok(()) };
    // Any bucket may take the place of one that is lost. The nodes use it only after a take-over, unless it is a copy.
    if choice.url == present.url || has_owner(buckets, choice).await || !has_owner(buckets, &present).await {
        return Ok(());
    }
    Err(format!(
        "remote.bucket cannot change, because topic {topic} has records in {}, and {} lacks {}/owner: copy all objects there first",
        present.url, choice.url, image.cluster_id
    ))
}

async fn has_owner(buckets: &Buckets, choice: &Choice) -> bool {
    tokio::time::timeout(BUCKET_TEST_WAIT, buckets.has_owner(choice)).await == Ok(Ok(true))
}

async fn test_in_time(buckets: &Buckets, choice: &Choice) -> Result<(), String> {
    match tokio::time::timeout(BUCKET_TEST_WAIT, buckets.test(choice)).await {
        Ok(tested) => tested,
        Err(_) => Err(format!("{} does not answer within {BUCKET_TEST_WAIT:?}: check remote.endpoint", choice.url)),
    }
}

fn is_folder(url: &str) -> bool {
    matches!(BucketUrl::parse(url), Ok(BucketUrl::Folder(_)))
}
