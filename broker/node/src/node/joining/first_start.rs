//! Opens the identity of the data directory. A single node with an empty directory forms its cluster here.

use highwater_storage::disk::Disk;

use crate::base::options::NodeOptions;
use crate::cluster::identity::{Identity, random_uuid};
use crate::error::NodeError;

/// Reads the directory's identity. A single node forms a cluster if the directory has none.
pub(crate) fn open_identity(
    disk: &dyn Disk,
    options: &NodeOptions,
    random: &mut dyn FnMut() -> u64,
) -> Result<Identity, NodeError> {
    let mut identity = Identity::open(disk, &options.data_dir, options.node_id, random)?;
    if identity.cluster_id.is_nil() {
        if !identity.founders.is_empty() {
            // A new cluster would not know the partitions in this directory, and delete them.
            return Err(NodeError::Identity(format!(
                "the data directory {} is waiting to rejoin its cluster: list the nodes of that cluster with --nodes",
                options.data_dir.display()
            )));
        }
        if options.nodes.keys().any(|other| *other != options.node_id) {
            return Err(NodeError::Identity(
                "the directory does not belong to a cluster yet; its nodes have to form one first".to_owned(),
            ));
        }
        let founders = vec![identity.as_founder()];
        identity.found_cluster(disk, &options.data_dir, random_uuid(random), founders)?;
    }
    Ok(identity)
}
