//! The steps that AlterConfigs and IncrementalAlterConfigs share when they pass a request on to the controller.

use std::sync::Arc;

use highwater_core::controller::{Reply, Request};
use highwater_core::rejection::Rejection;
use highwater_services::base::actions::Actions;
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::shell::Shell;

use crate::api::request::errors::controller_error_code;

/// Asks the controller at once. The future waits for its reply, and then until this node has applied the image.
pub(super) fn ask_and_apply(
    shell: &Arc<Shell>,
    request: Request,
    actions: &mut Actions,
) -> impl Future<Output = Result<Reply, Rejection>> + Send + use<> {
    let shell = Arc::clone(shell);
    let reply = shell.ask_controller(request, CONTROLLER_WAIT, actions);
    async move {
        match reply.await {
            Ok(reply) => {
                shell.apply_image().await;
                Ok(reply)
            }
            Err(refusal) => Err(Rejection::new(controller_error_code(&refusal), refusal.to_string())),
        }
    }
}

/// Returns the same rejection for each resource, which is given by its type and name.
pub(super) fn all_failed<T>(
    resources: Vec<(i8, String)>,
    rejection: &Rejection,
    result: fn(i8, String, Result<(), Rejection>) -> T,
) -> Vec<T> {
    let mut results = Vec::new();
    for (resource_type, resource_name) in resources {
        results.push(result(resource_type, resource_name, Err(rejection.clone())));
    }
    results
}
