//! The REST API of the schema registry, with the paths, bodies and errors that Confluent's clients expect.
//!
//! Its paths are matched here and not by the router, because each may have the prefix `/contexts/NAME` and extra slashes.

mod body;
mod objects;
mod schemas;
mod settings;
mod subjects;

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::header::{CONTENT_LENGTH, CONTENT_TYPE};
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use highwater_common::json::api::NumberedError;
use highwater_common::json::sorted;
use highwater_core::config::schema::DEFAULT_CONTEXT;
use highwater_core::controller::registry::{Code, RegistryError, SubjectName, Version, context_name};
use highwater_features::mirror::Mirrors;
use highwater_features::registry::Reader;
use highwater_features::registry::write::Writer;
use highwater_protocol::error_code::ErrorCode;
use highwater_schema::Format;
use percent_encoding::percent_decode_str;
use serde::Serialize;
use serde_json::json;

use self::schemas::IdAnswer;
use self::settings::SettingKind;
use super::Port;
use super::caller::{CLIENT_ID, Caller, ONLY_READS};
use super::error::HttpError;
use super::extract::Query;
use super::memory::RequestMemory;

const ANSWER_TYPE: &str = "application/vnd.schemaregistry.v1+json";
/// The longest message of an error.
const MESSAGE_BYTES: usize = 32 << 10;
/// The first path segments of all routes of the schema registry.
const ROOTS: [&str; 7] = ["associations", "compatibility", "config", "contexts", "mode", "schemas", "subjects"];

type CallResult = Result<Response, CallError>;

/// An error of the registry, or of the HTTP port, which [`translate_errors`] gives the same form.
enum CallError {
    Registry(RegistryError),
    Http(HttpError),
}

/// A request to the schema registry, from an authenticated caller.
struct Call {
    writer: Writer,
    /// The mirrors, at whose sources an unknown schema is looked up.
    mirrors: Arc<Mirrors>,
    /// The context that the path names, or the default.
    context: String,
    query: Query,
    /// The parameter `format`, in lower case.
    format: String,
    headers: HeaderMap,
    memory: Arc<RequestMemory>,
    body: Body,
}

/// Which schema versions a listing includes: live ones, soft-deleted ones, or both.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ShownVersions {
    Live,
    Deleted,
    All,
}

impl ShownVersions {
    fn has_live(self) -> bool {
        self != Self::Deleted
    }

    fn has_deleted(self) -> bool {
        self != Self::Live
    }

    fn has(self, version: &Version) -> bool {
        if version.is_deleted { self.has_deleted() } else { self.has_live() }
    }
}

/// The pagination parameters of a registry listing.
struct ListPage {
    offset: usize,
    limit: Option<usize>,
}

/// Whether a path belongs to the schema registry.
pub(super) fn owns(uri: &Uri) -> bool {
    uri.path().trim_start_matches('/').split('/').next().is_some_and(|first| ROOTS.contains(&first))
}

pub(super) async fn serve(State(port): State<Port>, request: Request) -> Response {
    answer(&port, request).await.unwrap_or_else(|failure| match failure {
        CallError::Http(error) => error.into_response(),
        CallError::Registry(RegistryError { code, message }) => {
            let status = StatusCode::from_u16(code.status()).expect("a code begins with a status");
            (status, reply_text(error_body(code.number(), &message))).into_response()
        }
    })
}

/// Middleware that rewrites errors of the HTTP port, such as a wrong password, into the schema registry's format on the
/// registry's routes.
pub(super) async fn translate_errors(State(port): State<Port>, request: Request, next: Next) -> Response {
    let is_ours = port.is_registry || owns(request.uri());
    let response = next.run(request).await;
    if !is_ours {
        return response;
    }
    let Some(error) = response.extensions().get::<HttpError>().cloned() else { return response };
    let number = match error.status {
        StatusCode::UNAUTHORIZED => 40101,
        StatusCode::FORBIDDEN => Code::Denied.number(),
        status => status.as_u16(),
    };
    let (mut head, _) = response.into_parts();
    head.headers.remove(CONTENT_LENGTH);
    head.headers.insert(CONTENT_TYPE, HeaderValue::from_static(ANSWER_TYPE));
    Response::from_parts(head, error_body(number, &error.message).into())
}

/// Returns the JSON body of a registry error. The message is truncated, because it may quote the caller's text.
fn error_body(number: u16, message: &str) -> String {
    let message = &message[..message.floor_char_boundary(MESSAGE_BYTES)];
    sorted(&NumberedError { error_code: number, message }).to_string()
}

async fn answer(port: &Port, request: Request) -> CallResult {
    let (mut head, body) = request.into_parts();
    // Even a POST may only read. Whether the caller may change something is checked when it comes to that.
    let caller = Caller::admit_to_registry(&head, port).await?;
    let reader = Reader::new(caller.server.schemas(), &caller.session, CLIENT_ID);
    let writer = Writer { reader, refusal: (!caller.may_change()).then_some(ONLY_READS) };

    // A subject may contain an encoded slash, so the path is split first.
    let mut parts = Vec::new();
    for part in head.uri.path().trim_matches('/').split('/') {
        let Ok(decoded) = percent_decode_str(part).decode_utf8() else {
            return Err(HttpError::invalid(format!("{part} in the path is not UTF-8")).into());
        };
        parts.push(decoded);
    }
    let parts: Vec<&str> = parts.iter().map(AsRef::as_ref).collect();
    let (context, path) = match parts.as_slice() {
        ["contexts", context, path @ ..] if !path.is_empty() => (context_name(context)?, path),
        path => (DEFAULT_CONTEXT.to_owned(), path),
    };

    let query = Query::of(&head)?;
    let format = query.get("format").unwrap_or_default().to_lowercase();
    let call = Call {
        mirrors: Arc::clone(caller.server.mirrors()),
        memory: Arc::clone(&caller.memory),
        writer,
        context,
        query,
        format,
        headers: std::mem::take(&mut head.headers),
        body,
    };
    let method = if head.method == "HEAD" { "GET" } else { head.method.as_str() };
    route(call, method, path).await.unwrap_or_else(|| {
        let path = head.uri.path();
        let message = format!("the schema registry has no route {method} {path}; in a subject, write a slash as %2F");
        Err(HttpError::new(ErrorCode::ResourceNotFound, message).into())
    })
}

/// Dispatches a registry request by its method and path, or returns `None` if no route matches. A test compares these
/// patterns with `openapi.json`.
async fn route(call: Call, method: &str, path: &[&str]) -> Option<CallResult> {
    Some(match (method, path) {
        ("GET", [""]) => Ok(reply(&json!({}))),
        ("GET", ["associations", "resources", ..]) => Ok(reply(&json!([]))),
        ("GET", ["contexts"]) => subjects::contexts(call).await,
        ("GET", ["subjects"]) => subjects::list(call).await,
        ("POST", ["subjects", subject]) => subjects::look_up(call, subject).await,
        ("DELETE", ["subjects", subject]) => subjects::delete(call, subject).await,
        ("GET", ["subjects", subject, "metadata"]) => subjects::by_metadata(call, subject).await,
        ("GET", ["subjects", subject, "versions"]) => subjects::versions(call, subject).await,
        ("POST", ["subjects", subject, "versions"]) => subjects::register(call, subject).await,
        ("GET", ["subjects", subject, "versions", number]) => subjects::version(call, subject, number, false).await,
        ("DELETE", ["subjects", subject, "versions", number]) => subjects::delete_version(call, subject, number).await,
        ("GET", ["subjects", subject, "versions", number, "schema"]) => {
            subjects::version(call, subject, number, true).await
        }
        ("GET", ["subjects", subject, "versions", number, "referencedby"]) => {
            subjects::referrers(call, subject, number).await
        }
        ("POST", ["compatibility", "subjects", subject, "versions"]) => subjects::test(call, subject, None).await,
        ("POST", ["compatibility", "subjects", subject, "versions", number]) => {
            subjects::test(call, subject, Some(number)).await
        }
        ("GET", ["schemas"]) => schemas::list(call).await,
        ("GET", ["schemas", "types"]) => Ok(reply(&Format::ALL.map(Format::name))),
        ("GET", ["schemas", "ids", id]) => schemas::by_id(call, id, IdAnswer::Object).await,
        ("GET", ["schemas", "ids", id, "schema"]) => schemas::by_id(call, id, IdAnswer::Text).await,
        ("GET", ["schemas", "ids", id, "subjects"]) => schemas::by_id(call, id, IdAnswer::Subjects).await,
        ("GET", ["schemas", "ids", id, "versions"]) => schemas::by_id(call, id, IdAnswer::Versions).await,
        ("GET", ["schemas", "guids", guid]) => schemas::by_guid(call, guid).await,
        ("GET", ["schemas", "guids", guid, "ids"]) => schemas::ids_of_guid(call, guid).await,
        ("GET", ["config"]) => settings::get(call, SettingKind::Config, None).await,
        ("PUT", ["config"]) => settings::put(call, SettingKind::Config, None).await,
        ("DELETE", ["config"]) => settings::delete(call, SettingKind::Config, None).await,
        ("GET", ["config", subject]) => settings::get(call, SettingKind::Config, Some(subject)).await,
        ("PUT", ["config", subject]) => settings::put(call, SettingKind::Config, Some(subject)).await,
        ("DELETE", ["config", subject]) => settings::delete(call, SettingKind::Config, Some(subject)).await,
        ("GET", ["mode"]) => settings::get(call, SettingKind::Mode, None).await,
        ("PUT", ["mode"]) => settings::put(call, SettingKind::Mode, None).await,
        ("DELETE", ["mode"]) => settings::delete(call, SettingKind::Mode, None).await,
        ("GET", ["mode", subject]) => settings::get(call, SettingKind::Mode, Some(subject)).await,
        ("PUT", ["mode", subject]) => settings::put(call, SettingKind::Mode, Some(subject)).await,
        ("DELETE", ["mode", subject]) => settings::delete(call, SettingKind::Mode, Some(subject)).await,
        _ => return None,
    })
}

impl Call {
    fn subject(&self, text: &str) -> Result<SubjectName, RegistryError> {
        SubjectName::parse(text, &self.context)
    }

    fn flag(&self, name: &str) -> Result<bool, HttpError> {
        Ok(self.query.choose(name, &[("true", true), ("false", false)])?.unwrap_or(false))
    }

    /// Rejects the request if it sets this unsupported parameter of Confluent's registry, because the caller would rely
    /// on its effect.
    fn refuse(&self, name: &str) -> Result<(), HttpError> {
        match self.query.get(name).filter(|value| !value.is_empty() && !value.eq_ignore_ascii_case("false")) {
            Some(_) => Err(HttpError::invalid(format!("the parameter {name} is not supported: leave it out"))),
            None => Ok(()),
        }
    }

    /// Returns which versions to list, according to the query parameters `deleted` and `deletedOnly`.
    fn shown(&self) -> Result<ShownVersions, HttpError> {
        // Python's client has its own spelling.
        if self.flag("deletedOnly")? || self.flag("deleted_only")? {
            return Ok(ShownVersions::Deleted);
        }
        Ok(if self.flag("deleted")? { ShownVersions::All } else { ShownVersions::Live })
    }

    fn page(&self) -> Result<ListPage, HttpError> {
        Ok(ListPage { offset: self.count("offset")?.unwrap_or(0), limit: self.count("limit")? })
    }

    /// Parses a numeric query parameter. A negative number counts as absent.
    fn count(&self, name: &str) -> Result<Option<usize>, HttpError> {
        let given: Option<i64> = self.query.parse(name)?;
        Ok(given.and_then(|count| usize::try_from(count).ok()))
    }

    /// Answers with the page of a list that the query asks for.
    fn reply_page<T: Serialize>(&self, items: Vec<T>) -> CallResult {
        let ListPage { offset, limit } = self.page()?;
        Ok(reply(&items.iter().skip(offset).take(limit.unwrap_or(usize::MAX)).collect::<Vec<_>>()))
    }
}

fn reply(value: &impl Serialize) -> Response {
    reply_text(serde_json::to_string(value).expect("answers have only text as keys"))
}

fn reply_text(text: String) -> Response {
    ([(CONTENT_TYPE, ANSWER_TYPE)], text).into_response()
}

impl From<RegistryError> for CallError {
    fn from(error: RegistryError) -> Self {
        Self::Registry(error)
    }
}

impl From<HttpError> for CallError {
    fn from(error: HttpError) -> Self {
        Self::Http(error)
    }
}

/// Converts a registry error for the routes that decode and encode records.
impl From<RegistryError> for HttpError {
    fn from(error: RegistryError) -> Self {
        let code = match error.code.status() {
            _ if error.is_temporary() => ErrorCode::BrokerNotAvailable,
            403 => ErrorCode::TopicAuthorizationFailed,
            404 => ErrorCode::ResourceNotFound,
            500 => ErrorCode::UnknownServerError,
            _ => ErrorCode::InvalidRequest,
        };
        Self::new(code, error.message)
    }
}
