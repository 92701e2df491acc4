//! The steps of the Helm chart that need the API of Kubernetes, for which the image has no other client. Each runs once and ends.

mod api;
mod rack;
mod repair;

use self::api::KubernetesApi;
use crate::failure::Failure;

/// The commands that the hooks of the Helm chart run.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum ChartStep {
    /// Delete the broken pods that a rollout would never reach, so that they start with the new values.
    Repair {
        /// Namespace of the StatefulSet.
        namespace: String,
        /// Name of the StatefulSet.
        name: String,
    },
    /// Print a configuration file that sets node.rack to a label of a host.
    Rack {
        /// Name of the host in Kubernetes.
        host: String,
        /// Name of the label.
        label: String,
    },
}

/// Runs a step with the service account of this pod.
pub(crate) async fn run(step: ChartStep) -> Result<(), Failure> {
    let api = KubernetesApi::of_this_pod()?;
    match step {
        ChartStep::Repair { namespace, name } => repair::run(&api, &namespace, &name).await,
        ChartStep::Rack { host, label } => rack::run(&api, &host, &label).await,
    }
}
