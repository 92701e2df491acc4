//! All routes under `/v1`, and their description. A test compares this list with `openapi.json`.

use axum::Router;
use axum::handler::Handler;
use axum::http::Method;
use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use axum::routing::{MethodFilter, MethodRouter, on};

use super::events::TAIL;
use super::records::{lookup, produce, read, search, tail};
use super::{Port, queues, session, sso, ticket};

const OPENAPI: &str = include_str!("openapi.json");
/// The path parameters of the routes, each with the placeholder that the manual uses for it.
const PLACEHOLDERS: [(&str, &str); 4] =
    [("{topic}", "TOPIC"), ("{partition}", "N"), ("{offset}", "OFFSET"), ("{group}", "GROUP")];

struct HttpRoute {
    method: Method,
    path: &'static str,
    handler: MethodRouter<Port>,
}

fn all() -> Vec<HttpRoute> {
    vec![
        route(Method::POST, "/v1/topics/{topic}/records", produce::produce),
        route(Method::GET, "/v1/topics/{topic}/partitions/{partition}/records", read::records),
        route(Method::GET, "/v1/topics/{topic}/partitions/{partition}/records/{offset}/value", read::value),
        route(Method::GET, "/v1/topics/{topic}/search", search::search),
        route(Method::GET, "/v1/topics/{topic}/lookup", lookup::lookup),
        route(Method::GET, TAIL, tail::tail),
        route(Method::GET, "/v1/queues/{group}", queues::depth::depth),
        route(Method::POST, "/v1/queues/{group}/receive", queues::receive::receive),
        route(Method::POST, "/v1/queues/{group}/settle", queues::settle::settle),
        route(Method::POST, "/v1/tickets", ticket::create),
        route(Method::GET, "/v1/session", session::describe),
        route(Method::POST, "/v1/session", session::create),
        route(Method::DELETE, "/v1/session", session::delete),
        route(Method::GET, "/v1/sso", sso::describe),
        route(Method::GET, "/v1/openapi.json", openapi),
    ]
}

fn route<H: Handler<T, Port>, T: 'static>(method: Method, path: &'static str, handler: H) -> HttpRoute {
    let filter = MethodFilter::try_from(method.clone()).expect("a standard method");
    HttpRoute { method, path, handler: on(filter, handler) }
}

pub(super) fn router() -> Router<Port> {
    all().into_iter().fold(Router::new(), |router, route| router.route(route.path, route.handler))
}

/// Lists the routes for a person.
pub(super) fn list() -> String {
    let list = all().iter().map(|route| format!("{} {}", route.method, route.path)).collect::<Vec<_>>().join(", ");
    PLACEHOLDERS.iter().fold(list, |list, (name, word)| list.replace(name, word))
}

/// Serves the OpenAPI description. It needs no login, because it says nothing about this cluster.
async fn openapi() -> impl IntoResponse {
    ([(CONTENT_TYPE, "application/json")], OPENAPI)
}
