//! A bucket and a REST catalog in memory, which lose answers and let credentials expire.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use percent_encoding::percent_decode_str;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

pub(super) struct Server {
    pub url: String,
    state: Arc<Mutex<ServerState>>,
}

#[derive(Default)]
pub(super) struct ServerState {
    pub data: Data,
    /// What happens to the next commit.
    pub fault: Option<Fault>,
    /// After so many changes, the server rejects everything, as if the client had died.
    pub changes_left: Option<usize>,
    pub ignores_conditions: bool,
    /// The one token and the one key that are valid. Without a token, the catalog needs none.
    pub token: Option<String>,
    pub key: String,
    /// What the catalog says about the lifetime of both.
    pub lifetime_s: Option<i64>,
    /// The method and the target of each request, and its `Authorization`.
    pub requests: Vec<(String, String)>,
    /// Further overrides of `/v1/config`, and further settings of the table.
    pub overrides: BTreeMap<&'static str, String>,
    pub table_config: BTreeMap<&'static str, String>,
    /// As Polaris over a store without STS.
    pub cannot_vend: bool,
    /// The KMS key of each PUT.
    pub encryptions: Vec<Option<String>>,
    url: String,
    late: Option<HttpRequest>,
}

#[derive(Clone, Default)]
pub(super) struct Data {
    pub objects: BTreeMap<String, Vec<u8>>,
    pub namespaces: Vec<Value>,
    pub table: Option<Value>,
    pub version: usize,
}

pub(super) enum Fault {
    LoseAnswer,
    /// The client gets an error, and the request arrives just before its next commit.
    Delay,
    /// Others have brought the table to this state while the request was on its way.
    Meanwhile(Data),
}

#[derive(Clone)]
struct HttpRequest {
    line: String,
    headers: BTreeMap<String, String>,
    body: Vec<u8>,
}

type HttpAnswer = (u16, Vec<u8>);

impl Server {
    pub(super) async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let state =
            Arc::new(Mutex::new(ServerState { url: url.clone(), key: "own".to_owned(), ..ServerState::default() }));
        let shared = Arc::clone(&state);
        tokio::spawn(async move {
            while let Ok((socket, _)) = listener.accept().await {
                tokio::spawn(serve(BufReader::new(socket), Arc::clone(&shared)));
            }
        });
        Self { url, state }
    }

    pub(super) fn state(&self) -> MutexGuard<'_, ServerState> {
        self.state.lock().unwrap()
    }
}

async fn serve(mut socket: BufReader<TcpStream>, state: Arc<Mutex<ServerState>>) -> Option<()> {
    loop {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            socket.read_line(&mut head).await.ok().filter(|bytes| *bytes > 0)?;
        }
        let headers = head.lines().filter_map(|line| line.split_once(": "));
        let headers: BTreeMap<_, _> = headers.map(|(name, value)| (name.to_lowercase(), value.to_owned())).collect();
        let mut body = vec![0; headers.get("content-length").map_or(0, |length| length.parse().unwrap())];
        socket.read_exact(&mut body).await.ok()?;

        let line = head.split_once(" HTTP/")?.0.to_owned();
        let (status, body) = state.lock().unwrap().handle(HttpRequest { line, headers, body });
        let head = format!("HTTP/1.1 {status} X\r\netag: \"1\"\r\ncontent-length: {}\r\n\r\n", body.len());
        socket.write_all(&[head.as_bytes(), &body].concat()).await.ok()?;
    }
}

impl ServerState {
    fn handle(&mut self, request: HttpRequest) -> HttpAnswer {
        let authorization = request.headers.get("authorization").cloned().unwrap_or_default();
        self.requests.push((request.line.clone(), authorization));
        match &mut self.changes_left {
            Some(0) => return (403, Vec::new()),
            Some(left) if !request.line.starts_with("GET") => *left -= 1,
            _ => {}
        }

        let is_commit = request.line.starts_with("PUT") && request.line.ends_with(".metadata.json")
            || request.line.starts_with("POST") && request.line.contains("/tables/");
        if let Some(late) = self.late.take_if(|_| is_commit) {
            self.answer(&late);
        }
        match self.fault.take_if(|_| is_commit) {
            None => self.answer(&request),
            Some(Fault::Meanwhile(data)) => {
                self.data = data;
                self.answer(&request)
            }
            Some(Fault::LoseAnswer) => {
                self.answer(&request);
                (504, Vec::new())
            }
            Some(Fault::Delay) => {
                self.late = Some(request);
                (504, Vec::new())
            }
        }
    }

    fn answer(&mut self, request: &HttpRequest) -> HttpAnswer {
        if !request.line.contains("/v1/") {
            return self.answer_as_bucket(request);
        }
        let (status, body) = self.answer_as_catalog(request);
        (status, body.to_string().into())
    }

    fn answer_as_bucket(&mut self, request: &HttpRequest) -> HttpAnswer {
        let error = |status, code| (status, format!("<Error><Code>{code}</Code></Error>").into());
        if !request.headers["authorization"].contains(&format!("Credential={}/", self.key)) {
            return error(400, "ExpiredToken");
        }
        let line = percent_decode_str(&request.line).decode_utf8_lossy();
        let (method, key) = line.split_once(" /lake").unwrap();
        let (key, objects) = (key.trim_start_matches('/'), &mut self.data.objects);
        let is_conditional = request.headers.contains_key("if-none-match") && !self.ignores_conditions;
        match method {
            "PUT" if is_conditional && objects.contains_key(key) => error(412, "PreconditionFailed"),
            "PUT" => {
                self.encryptions.push(request.headers.get("x-amz-server-side-encryption-aws-kms-key-id").cloned());
                objects.insert(key.to_owned(), request.body.clone());
                (200, Vec::new())
            }
            "POST" => {
                let mut deleted = String::new();
                for rest in str::from_utf8(&request.body).unwrap().split("<Key>").skip(1) {
                    let key = rest.split_once('<').unwrap().0;
                    objects.remove(key);
                    deleted += &format!("<Deleted><Key>{key}</Key></Deleted>");
                }
                (200, format!("<DeleteResult>{deleted}</DeleteResult>").into())
            }
            _ if key.starts_with('?') => {
                let parameter = |name| key.split(['?', '&']).find_map(|pair| pair.strip_prefix(name)).unwrap_or("");
                let (prefix, after) = (parameter("prefix="), parameter("start-after="));
                let rest = "<Size>1</Size><LastModified>2026-01-01T00:00:00Z</LastModified>";
                let keys = objects.keys().filter(|key| key.starts_with(prefix) && key.as_str() > after);
                let listed: String = keys.map(|key| format!("<Contents><Key>{key}</Key>{rest}</Contents>")).collect();
                (200, format!("<ListBucketResult>{listed}</ListBucketResult>").into())
            }
            _ => objects.get(key).map_or(error(404, "NoSuchKey"), |bytes| (200, bytes.clone())),
        }
    }

    fn answer_as_catalog(&mut self, request: &HttpRequest) -> (u16, Value) {
        if request.line == "POST /v1/oauth/tokens" {
            let form = str::from_utf8(&request.body).unwrap();
            return match form == "grant_type=client_credentials&client_id=me&scope=catalog&client_secret=a%26b" {
                true => (200, json!({"access_token": self.token, "expires_in": self.lifetime_s})),
                false => (400, json!({"error": "invalid_client", "error_description": "wrong is wrong"})),
            };
        }
        let given = request.headers.get("authorization");
        if self.token.as_ref().is_some_and(|token| given != Some(&format!("Bearer {token}"))) {
            return (401, json!({"error": {"message": format!("not {}", given.map_or("", String::as_str))}}));
        }
        if request.line.contains("/v1/config") {
            self.overrides.insert("prefix", "main|a%2Fb".to_owned());
            return (200, json!({"defaults": {"prefix": "no"}, "overrides": self.overrides}));
        }
        if self.cannot_vend
            && request.line.contains("/tables")
            && request.headers.contains_key("x-iceberg-access-delegation")
        {
            return (400, json!({"error": {"message": "no credentials to vend"}}));
        }

        let body: Value = serde_json::from_slice(&request.body).unwrap_or_default();
        let (method, path) = request.line.split_once(" /v1/main%7Ca%2Fb/namespaces").unwrap();
        let mut staged = self.data.clone();
        let data = if body["stage-create"] == true { &mut staged } else { &mut self.data };
        match (method, path.split('/').skip(1).collect::<Vec<_>>().as_slice(), &mut data.table) {
            ("POST", [], _) => data.namespaces.push(body["namespace"].clone()),
            ("GET", [_], _) | ("GET", _, None) => return (404, Value::Null),
            ("GET", ..) => {}
            ("POST", [_, "tables"], None) => data.table = Some(new_table(&body)),
            ("POST", [_, "tables", _], Some(table)) if is_met(table, &body) => {
                body["updates"].as_array().unwrap().iter().for_each(|update| apply(table, update));
                data.version += 1;
            }
            _ => return (409, Value::Null),
        }

        let end_ms = self.lifetime_s.map(|seconds| jiff::Timestamp::now().as_millisecond() + seconds * 1_000);
        let keys = |key: &str| {
            let end_ms = end_ms.map(|end_ms| end_ms.to_string());
            json!({"s3.access-key-id": key, "s3.secret-access-key": "s", "s3.session-token-expires-at-ms": end_ms})
        };
        let credentials = json!([
            {"prefix": "s3://lake/table", "config": keys(&self.key)},
            {"prefix": "s3://lake/table-of-another", "config": keys("another")},
            {"prefix": "s3", "config": keys("general")},
        ]);
        let location = data.version.to_string();
        let mut config = json!(self.table_config);
        config["s3.endpoint"] = json!(self.url);
        (
            200,
            json!({"metadata": data.table, "metadata-location": location, "config": config, "storage-credentials": credentials}),
        )
    }
}

fn new_table(request: &Value) -> Value {
    json!({
        "format-version": 2, "table-uuid": "1", "location": "s3://lake/table", "last-sequence-number": 0, "last-updated-ms": 0,
        "last-column-id": 2, "current-schema-id": 0, "schemas": [request["schema"]], "properties": request["properties"],
        "default-spec-id": 0, "partition-specs": [request["partition-spec"]], "snapshots": [], "snapshot-log": [], "refs": {},
    })
}

fn is_met(table: &Value, commit: &Value) -> bool {
    commit["requirements"].as_array().unwrap().iter().all(|wanted| match wanted["type"].as_str().unwrap() {
        "assert-table-uuid" => table["table-uuid"] == wanted["uuid"],
        "assert-current-schema-id" => table["current-schema-id"] == wanted["current-schema-id"],
        "assert-last-assigned-field-id" => table["last-column-id"] == wanted["last-assigned-field-id"],
        _ => table["refs"][wanted["ref"].as_str().unwrap()]["snapshot-id"] == wanted["snapshot-id"],
    })
}

fn apply(table: &mut Value, update: &Value) {
    let mut push = |list: &str, item: &Value| table[list].as_array_mut().unwrap().push(item.clone());
    match update["action"].as_str().unwrap() {
        "add-snapshot" => {
            push("snapshots", &update["snapshot"]);
            push("snapshot-log", &update["snapshot"]);
            table["last-sequence-number"] = update["snapshot"]["sequence-number"].clone();
        }
        "set-snapshot-ref" => {
            table["refs"]["main"] = json!({"type": update["type"], "snapshot-id": update["snapshot-id"]});
            table["current-snapshot-id"] = update["snapshot-id"].clone();
        }
        "add-schema" => {
            push("schemas", &update["schema"]);
            table["last-column-id"] = update["last-column-id"].clone();
        }
        "set-current-schema" => table["current-schema-id"] = (table["schemas"].as_array().unwrap().len() - 1).into(),
        "set-properties" => {
            table["properties"].as_object_mut().unwrap().extend(update["updates"].as_object().unwrap().clone());
        }
        _ => table["snapshots"].as_array_mut().unwrap().retain(|one| one["snapshot-id"] != update["snapshot-ids"][0]),
    }
}
