//! Holds the description at `/v1/openapi.json` against the node that serves it.

use std::collections::BTreeSet;
use std::path::Path;

use highwater_tests::caller::{Answer, Caller};
use highwater_tests::calls;
use highwater_tests::login_node::LoginNode;
use serde_json::{Value, json};

/// Keywords of a schema that restrict nothing.
const NOTES: [&str; 5] = ["description", "default", "examples", "format", "contentEncoding"];

/// The content type of records as JSON for the REST Proxy.
const PROXY_JSON: &str = "application/vnd.kafka.json.v2+json";

/// Sends requests, and checks them and their answers against the description.
struct Api {
    description: Value,
    http: Caller,
    /// The operations that were answered, and whether with success.
    seen: BTreeSet<(String, bool)>,
}

impl Api {
    fn of(node: &LoginNode) -> Self {
        let http = Caller::new(node.process.http());
        let description = http.get("/v1/openapi.json").json(200);
        Self { description, http: http.with_password("orders", "secret"), seen: BTreeSet::new() }
    }

    /// Returns all operations, as in `GET /v1/tail`.
    fn operations(&self) -> BTreeSet<String> {
        let methods = |(path, item): (&String, &Value)| {
            let methods = item.as_object().expect("methods").keys();
            methods.map(|method| format!("{} {path}", method.to_uppercase())).collect::<Vec<_>>()
        };
        self.description["paths"].as_object().expect("paths").iter().flat_map(methods).collect()
    }

    /// Returns the operations of Highwater's own API, which have its errors and reject unknown parameters.
    fn own_operations(&self) -> BTreeSet<String> {
        let mut operations = self.operations();
        operations.retain(|name| is_own(name.split_once(' ').expect("a method").1));
        operations
    }

    /// Returns the operation that a request belongs to, with its name.
    fn operation(&self, method: &str, url: &str) -> (String, &Value) {
        let parts: Vec<&str> = url.split('?').next().expect("a path").split('/').collect();
        let fits = |template: &str| {
            let same = |(wanted, given): (&str, &&str)| wanted.starts_with('{') || wanted == *given;
            template.split('/').count() == parts.len() && template.split('/').zip(&parts).all(same)
        };
        let paths = self.description["paths"].as_object().expect("paths");
        let (path, item) = paths.iter().find(|(path, _)| fits(path)).expect("a described path");
        (format!("{method} {path}"), &item[method.to_lowercase()])
    }

    fn resolve<'a>(&'a self, value: &'a Value) -> &'a Value {
        let Some(pointer) = value["$ref"].as_str() else { return value };
        self.description.pointer(&pointer[1..]).unwrap_or_else(|| panic!("{pointer} leads nowhere"))
    }

    /// Sends a request. Returns its answer, and what the description says about the body of that.
    #[track_caller]
    fn send(&mut self, method: &str, url: &str, body: &Value, status: u16) -> (Answer, Value) {
        let (name, operation) = self.operation(method, url);
        let bodies = &operation["requestBody"]["content"];
        let content_type = if bodies.get(PROXY_JSON).is_some() { PROXY_JSON } else { "application/json" };

        let answer = if body.is_null() {
            self.http.begin(method, url).answer()
        } else {
            let text = body.to_string();
            let caller = self.http.with("Content-Type", content_type).with("Content-Length", &text.len().to_string());
            let mut request = caller.begin(method, url);
            request.write(text.as_bytes());
            request.answer()
        };
        assert_eq!(answer.status, status, "{method} {url}");
        if status == 200 && !body.is_null() {
            self.check(&bodies[content_type]["schema"], body);
        }

        let responses = &operation["responses"];
        let response = self.resolve(responses.get(status.to_string()).unwrap_or(&responses["default"]));
        assert!(response["description"].is_string(), "{name} has no status {status}");
        let content = answer.header("content-type").map_or(&Value::Null, |kind| &response["content"][kind]).clone();
        assert_eq!(content.is_null(), response["content"].is_null(), "{name}: {:?}", answer.header("content-type"));
        self.seen.insert((name, status < 300));
        (answer, content)
    }

    /// Sends a request, and returns its answer if that is JSON.
    #[track_caller]
    fn call(&mut self, method: &str, url: &str, body: Value, status: u16) -> Value {
        let (answer, content) = self.send(method, url, &body, status);
        if !answer.header("content-type").is_some_and(|kind| kind.ends_with("json")) {
            return Value::Null;
        }
        let answer = answer.json(status);
        self.check(&content["schema"], &answer);
        answer
    }

    /// Checks the events of a stream, until one has this name.
    #[track_caller]
    fn read_until(&self, (answer, content): &mut (Answer, Value), last: &str) {
        loop {
            let (name, data) = answer.event().unwrap_or_else(|| panic!("no event {last}"));
            self.check(&content["x-events"][&name], &data);
            if name == last {
                return;
            }
        }
    }

    #[track_caller]
    fn check(&self, schema: &Value, value: &Value) {
        assert!(schema.is_object(), "{value} has no schema");
        assert_eq!(self.mismatch(schema, value), None, "{value}");
    }

    /// Says why a value does not fit a schema. Unlike in JSON Schema, each field must be described.
    fn mismatch(&self, schema: &Value, value: &Value) -> Option<String> {
        let schema = self.resolve(schema);
        let list = |rule: &Value| rule.as_array().cloned().unwrap_or_else(|| vec![rule.clone()]);
        let size = value.as_array().map(Vec::len).or(value.as_str().map(str::len)).map(|size| size as i64);
        for (keyword, rule) in schema.as_object().expect("a schema") {
            let fits = match keyword.as_str() {
                "type" => list(rule).contains(&type_of(value).into()),
                "enum" => list(rule).contains(value),
                "oneOf" => list(rule).iter().filter(|choice| self.mismatch(choice, value).is_none()).count() == 1,
                "required" => list(rule).iter().all(|name| value.get(name.as_str().expect("a name")).is_some()),
                "minimum" | "maximum" if value.is_null() => true,
                "minimum" => value.as_i64() >= rule.as_i64(),
                "maximum" => value.as_i64() <= rule.as_i64(),
                "minItems" | "minLength" => size >= rule.as_i64(),
                "maxItems" | "maxLength" => size <= rule.as_i64(),
                "additionalProperties" if rule.is_object() => {
                    value.as_object().into_iter().flatten().all(|(_, member)| self.mismatch(rule, member).is_none())
                }
                "additionalProperties" => *rule == false,
                "items" => match value.as_array().into_iter().flatten().find_map(|item| self.mismatch(rule, item)) {
                    None => true,
                    inner => return inner,
                },
                "prefixItems" => {
                    let items = value.as_array().into_iter().flatten();
                    list(rule).iter().zip(items).all(|(schema, item)| self.mismatch(schema, item).is_none())
                }
                "properties" => {
                    let field = |(name, field): (&String, &Value)| match rule.get(name) {
                        Some(schema) => self.mismatch(schema, field).map(|why| format!("{name}: {why}")),
                        None => Some(format!("{name} is not described")),
                    };
                    match value.as_object().into_iter().flatten().find_map(field) {
                        None => true,
                        inner => return inner,
                    }
                }
                other if NOTES.contains(&other) => true,
                other => panic!("this test does not know the keyword {other}"),
            };
            if !fits {
                return Some(format!("{value} breaks {keyword}: {rule}"));
            }
        }
        None
    }
}

fn type_of(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(number) if number.is_f64() => "number",
        Value::Number(_) => "integer",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    }
}

/// Whether a path belongs to Highwater's own API. The others follow Confluent's servers, or are for orchestrators.
fn is_own(path: &str) -> bool {
    path.starts_with("/v1/") && path != "/v1/metadata/id"
}

/// Returns a URL of an operation.
fn url_of(path: &str) -> String {
    let values = [
        ("{topic}", "t"),
        ("{partition}", "0"),
        ("{offset}", "0"),
        ("{group}", "g"),
        ("{subject}", "s"),
        ("{version}", "1"),
        ("{id}", "1"),
        ("{guid}", "00000000-0000-0000-0000-000000000000"),
        ("{resource}", "t"),
    ];
    values.iter().fold(path.to_owned(), |path, (name, value)| path.replace(name, value))
}

/// Returns the items of the list that ends the message of an error.
fn listed(error: &Value, after: &str) -> BTreeSet<String> {
    let (_, list) = error["message"].as_str().and_then(|text| text.split_once(after)).expect("a list");
    list.split(", ").filter(|item| *item != "none").map(str::to_owned).collect()
}

/// Returns a file of the node's HTTP server.
fn server_source(name: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../broker/web/src/http");
    std::fs::read_to_string(folder.join(name)).expect("a source file")
}

/// Returns the routes that a file adds with `.route("PATH", METHOD(..))`. Those for `any` method only explain what is missing.
fn added_routes(source: &str) -> Vec<String> {
    let mut routes = Vec::new();
    for call in source.split(".route(").skip(1) {
        let (path, rest) = call.split_once(',').expect("two arguments");
        let (method, _) = rest.trim_start().split_once('(').expect("a method");
        if method != "any" {
            routes.push(format!("{} {}", method.to_uppercase(), path.trim().trim_matches('"')));
        }
    }
    routes
}

/// Returns the routes of the schema registry, which matches them with patterns such as `("GET", ["subjects", subject])`.
fn matched_routes(source: &str) -> Vec<String> {
    let (_, function) = source.split_once("async fn route(").expect("the function");
    let (function, _) = function.split_once("\n}\n").expect("its end");

    let mut routes = Vec::new();
    for line in function.lines() {
        let Some(pattern) = line.trim_start().strip_prefix("(\"") else { continue };
        let (method, rest) = pattern.split_once("\", [").expect("a method");
        let (parts, _) = rest.split_once(']').expect("a path");

        let mut route = format!("{method} ");
        for part in parts.split(", ") {
            route.push('/');
            route.push_str(if part.starts_with('"') { part.trim_matches('"') } else { "{}" });
        }
        routes.push(route);
    }
    routes
}

/// Replaces each placeholder of a route by `{}`.
fn without_names(route: &str) -> String {
    let parts: Vec<&str> = route.split('/').map(|part| if part.starts_with('{') { "{}" } else { part }).collect();
    parts.join("/")
}

/// No answer of the node lists these routes, so they are read from its source. The console's routes are not public.
#[test]
fn the_router_has_exactly_the_described_routes_beside_the_own_api() {
    let mut routes = added_routes(&server_source("mod.rs"));
    routes.extend(added_routes(&server_source("records/rest_proxy.rs")));
    routes.extend(matched_routes(&server_source("registry/mod.rs")));
    // Only the second port, which has nothing but the registry, passes this path to it.
    routes.retain(|route| route != "GET /");
    let routes: BTreeSet<String> = routes.iter().map(|route| without_names(route)).collect();

    let node = LoginNode::start(&[]);
    let api = Api::of(&node);
    let others = &api.operations() - &api.own_operations();
    let described: BTreeSet<String> = others.iter().map(|route| without_names(route)).collect();
    assert_eq!(routes, described);
}

#[test]
fn the_node_has_exactly_the_described_routes_and_parameters() {
    let node = LoginNode::start(&[("cluster.topics", "t:1:1")]);
    let api = Api::of(&node);
    // The router is built from the list that this message shows.
    let routes = listed(&api.http.get("/v1/none").json(404), "the routes are ");
    let words = [("/TOPIC", "/{topic}"), ("/N/", "/{partition}/"), ("/OFFSET", "/{offset}"), ("/GROUP", "/{group}")];
    let template = |route: String| words.iter().fold(route, |route, (word, name)| route.replace(word, name));
    assert_eq!(routes.into_iter().map(template).collect::<BTreeSet<_>>(), api.own_operations());

    for (path, item) in api.description["paths"].as_object().expect("paths") {
        if !is_own(path) {
            continue;
        }
        for method in ["get", "post", "put", "patch", "delete"].into_iter().filter(|method| item.get(method).is_none())
        {
            api.http.begin(&method.to_uppercase(), &url_of(path)).answer().fails(405, "does not take");
        }
    }

    for name in api.operations() {
        let (method, path) = name.split_once(' ').expect("a method");
        let (_, operation) = api.operation(method, path);
        let parameters =
            operation["parameters"].as_array().into_iter().flatten().map(|parameter| api.resolve(parameter));
        let names = |place: &str| {
            let there = parameters.clone().filter(|parameter| parameter["in"] == place);
            there.map(|parameter| parameter["name"].as_str().expect("a name").to_owned()).collect::<BTreeSet<_>>()
        };
        let in_path = path.split('/').filter_map(|part| Some(part.strip_prefix('{')?.strip_suffix('}')?.to_owned()));
        assert_eq!(names("path"), in_path.collect(), "{name}");
        if !is_own(path) || parameters.clone().next().is_none() {
            continue;
        }

        let mut described = names("query");
        described.extend(operation["security"].to_string().contains("ticket").then(|| "ticket".to_owned()));
        let url = format!("{}?unknown=1", url_of(path));
        let body = if path.ends_with("receive") { r#"{"topics":["t"]}"# } else { "{}" };
        let answer = match method {
            "GET" => api.http.get(&url),
            _ => api.http.post_as("application/octet-stream", &url, body.as_bytes()),
        };
        assert_eq!(listed(&answer.json(400), "this request has "), described, "{name}");
    }
}

#[test]
fn the_answers_of_each_operation_fit_the_description() {
    const WRITE: &str = "/v1/topics/t/records";
    const READ: &str = "/v1/topics/t/partitions/0/records";
    const RECEIVE: &str = "/v1/queues/g/receive";
    const SETTLE: &str = "/v1/queues/g/settle";
    let node = LoginNode::start(&[("cluster.topics", "t:1:1"), ("offsets.topic.num.partitions", "1")]);
    let (mut api, none) = (Api::of(&node), || Value::Null);
    api.call("GET", "/v1/openapi.json", none(), 200);

    let headers = json!([["trace", "a1"], ["empty", null], ["raw", { "base64": "/w==" }]]);
    let records = json!([
        { "key": "c-17", "value": { "price": 412.5 }, "headers": headers, "partition": 0, "timestamp": 1_766_686_896_000_i64 },
        { "key_base64": "/w==", "value_text": "plain text" },
        { "value_base64": "/w==" },
        { "key": "deleted" },
    ]);
    api.call("POST", WRITE, records, 200);
    api.call("POST", WRITE, json!([{ "value": 1 }, { "partition": 9 }]), 207);
    api.call("POST", WRITE, json!({ "vaule": 1 }), 400);
    api.call("POST", "/v1/topics/missing/records", json!({}), 404);
    for (rest, status) in
        [("", 200), ("?preview=2", 200), ("?from=99", 416), ("/0/value", 200), ("/3/value", 204), ("/9/value", 404)]
    {
        api.call("GET", &format!("{READ}{rest}"), none(), status);
    }

    api.call("GET", "/v1/topics/t/lookup?key=c-17", none(), 200);
    api.call("GET", "/v1/topics/t/lookup?key=missing", none(), 200);
    let mut search = api.send("GET", "/v1/topics/t/search?max=4", &none(), 200);
    api.read_until(&mut search, "end");
    api.call("GET", "/v1/topics/t/search?direction=up", none(), 400);
    let mut tail = api.send("GET", "/v1/tail?topic=t&from=earliest", &none(), 200);
    api.read_until(&mut tail, "message");
    api.call("GET", "/v1/tail?topic=missing", none(), 404);

    // One answer need not have all records that wait.
    let mut received = Vec::new();
    while received.len() < 5 {
        let answer =
            api.call("POST", RECEIVE, json!({ "topics": ["t"], "max": 5, "wait_ms": 20_000, "lock_ms": 60_000 }), 200);
        assert_ne!(answer["records"], json!([]));
        received.extend_from_slice(answer["records"].as_array().expect("a list"));
    }
    let receipt = |at: usize| received[at]["receipt"].clone();
    assert_eq!(api.call("POST", RECEIVE, json!({ "topics": ["t"] }), 200)["records"], json!([]));
    api.call("POST", RECEIVE, json!({ "topics": [] }), 400);
    let outcomes = json!({
        "done": [receipt(0)],
        "retry": [{ "receipt": receipt(1), "delay_ms": 60_000, "reason": "busy" }],
        "reject": [{ "receipt": receipt(2), "reason": "invalid" }],
        "renew": [{ "receipt": receipt(3), "lock_ms": 60_000 }],
    });
    api.call("POST", SETTLE, outcomes, 200);
    api.call("GET", "/v1/queues/g", none(), 200);
    api.call("POST", SETTLE, json!({ "done": [receipt(3)], "renew": [receipt(1)] }), 207);
    api.call("POST", SETTLE, json!({ "renew": [receipt(1)] }), 409);

    calls::delete_records(&mut node.inside(), "t", 0, 2).expect("answers").expect("deletes");
    let mut late = api.send("GET", "/v1/tail?topic=t&from=0", &none(), 200);
    api.read_until(&mut late, "gap");
    calls::delete_topic(&mut node.inside(), "t").expect("answers").expect("deletes");
    api.read_until(&mut tail, "failure");

    api.call("POST", "/v1/tickets", json!({ "topics": ["t"], "seconds": 60 }), 200);
    api.call("POST", "/v1/session", json!({ "user": "orders", "password": "secret" }), 200);
    api.call("POST", "/v1/session", json!({ "user": "orders" }), 400);
    api.call("GET", "/v1/sso", none(), 200);
    api.call("GET", "/v1/session", none(), 200);
    api.call("DELETE", "/v1/session", none(), 204);

    // Exactly the operations that say so do without a login.
    api.http = Caller::new(node.process.http());
    for name in api.operations() {
        let (method, path) = name.split_once(' ').expect("a method");
        if api.operation(method, path).1["security"] != json!([]) {
            api.call(method, &url_of(path), none(), 401);
        }
    }
    let all = api.own_operations().into_iter().flat_map(|name| [(name.clone(), true), (name, false)]);
    let unseen: Vec<_> = all.filter(|answer| !api.seen.contains(answer)).collect();
    assert_eq!(unseen, [("GET /v1/openapi.json".to_owned(), false), ("GET /v1/sso".to_owned(), false)]);
}

#[test]
fn each_operation_beside_the_own_api_is_served_as_described() {
    let node = LoginNode::start(&[("cluster.topics", "t:1:1")]);
    let mut api = Api::of(&node);

    for url in ["/topics/t", "/topics/t/partitions/0"] {
        api.call("POST", url, json!({ "records": [{ "key": "k", "value": 1 }] }), 200);
    }
    api.call("POST", "/topics/missing", json!({ "records": [{ "value": 1 }] }), 404);

    let schema = json!({ "schema": "\"string\"" });
    let registered = api.call("POST", "/subjects/s/versions", schema.clone(), 200);
    let id = registered["id"].to_string();
    let guid = registered["guid"].as_str().expect("a GUID");
    for url in [
        "/subjects/other/versions",
        "/subjects/s",
        "/compatibility/subjects/s/versions?verbose=true",
        "/compatibility/subjects/s/versions/1",
    ] {
        api.call("POST", url, schema.clone(), 200);
    }
    for url in ["/config", "/config/s"] {
        api.call("PUT", url, json!({ "compatibility": "FULL" }), 200);
    }
    for url in ["/mode", "/mode/s"] {
        api.call("PUT", url, json!({ "mode": "READWRITE" }), 200);
    }

    // Everything exists now, so each read succeeds.
    for name in &api.operations() - &api.own_operations() {
        if let Some(path) = name.strip_prefix("GET ") {
            let url = url_of(&path.replace("{id}", &id).replace("{guid}", guid));
            api.call("GET", &url, Value::Null, 200);
        }
    }
    api.call("GET", "/subjects/missing/versions", Value::Null, 404);
    for url in ["/config/s", "/config", "/mode/s", "/mode", "/subjects/s/versions/1", "/subjects/other"] {
        api.call("DELETE", url, Value::Null, 200);
    }

    let mut unseen = &api.operations() - &api.own_operations();
    unseen.retain(|name| !api.seen.contains(&(name.clone(), true)));
    assert_eq!(unseen, BTreeSet::new());
}
