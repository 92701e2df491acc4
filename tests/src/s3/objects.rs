//! The objects of the bucket, and what each request does with them.

use std::collections::BTreeMap;
use std::ops::Bound;

use ring::digest::{SHA256, digest};

use super::wire::{S3Request, elements, error, response, xml};
use super::{Call, Fault, NAME, Operation, PREFIX};
use crate::http_server::Response;

/// Keys in one answer to a listing. S3 has 1,000, which no quick test would reach.
const PAGE_KEYS: usize = 20;
/// The least bytes of each part but the last.
const PART_BYTES: usize = 5 << 20;

#[derive(Default)]
pub(super) struct Objects {
    pub(super) complete: BTreeMap<String, Vec<u8>>,
    /// The parts of each upload, by their numbers.
    pub(super) uploads: BTreeMap<String, BTreeMap<u32, Vec<u8>>>,
    begun: u64,
}

impl Objects {
    pub(super) fn serve(&mut self, request: &S3Request, fault: Fault) -> Response {
        if request.bucket != NAME {
            return error(404, "NoSuchBucket");
        }
        let checksum: String =
            digest(&SHA256, &request.http.body).as_ref().iter().map(|byte| format!("{byte:02x}")).collect();
        if request.http.headers.get("x-amz-content-sha256") != Some(&checksum) {
            return error(400, "XAmzContentSHA256Mismatch");
        }

        let key = request.call.key.clone();
        match request.call.operation {
            Operation::Get | Operation::Head => self.read(&request.call, fault),
            Operation::Put
                if request.http.headers.contains_key("if-none-match") && self.complete.contains_key(&key) =>
            {
                error(412, "PreconditionFailed")
            }
            Operation::Put => {
                self.complete.insert(key, request.http.body.clone());
                response(200, "")
            }
            Operation::Begin => {
                self.begun += 1;
                self.uploads.insert(self.begun.to_string(), BTreeMap::new());
                xml("InitiateMultipartUploadResult", &format!("<UploadId>{}</UploadId>", self.begun))
            }
            Operation::Part | Operation::Complete | Operation::Abort => self.continue_upload(request),
            Operation::Copy => {
                let source = request.http.headers["x-amz-copy-source"].trim_start_matches(&format!("{NAME}/{PREFIX}"));
                let Some(bytes) = self.complete.get(source).cloned() else { return error(404, "NoSuchKey") };
                self.complete.insert(key, bytes);
                xml("CopyObjectResult", "<ETag>tag</ETag>")
            }
            Operation::List => self.list(request),
            Operation::Delete => {
                let mut deleted = String::new();
                for key in elements(&request.http.body, "Key") {
                    self.complete.remove(key.trim_start_matches(PREFIX));
                    deleted += &format!("<Deleted><Key>{key}</Key></Deleted>");
                }
                xml("DeleteResult", &deleted)
            }
            Operation::DeleteOne => {
                self.complete.remove(&key);
                response(204, "")
            }
        }
    }

    fn read(&self, call: &Call, fault: Fault) -> Response {
        let Some(object) = self.complete.get(&call.key) else { return error(404, "NoSuchKey") };
        let (start, end) =
            call.range.as_ref().map_or((0, usize::MAX), |range| (range.start as usize, range.end as usize));
        let (mut end, mut length) = (end.min(object.len()), object.len());
        if matches!(fault, Fault::Short) {
            end = end.saturating_sub(1);
            length = end;
        }
        if call.range.is_some() && start >= end {
            return error(416, "InvalidRange");
        }

        let mut answer = response(200, &object[start..end]);
        if let (Fault::Flip, Some(byte)) = (fault, answer.body.get_mut((end - start) / 2)) {
            *byte ^= 1;
        }
        if call.range.is_some() {
            answer.status = 206;
            answer = answer.with_header(&format!("content-range: bytes {start}-{}/{length}", end - 1));
        }
        answer
    }

    fn continue_upload(&mut self, request: &S3Request) -> Response {
        let id = &request.query["uploadId"];
        let Some(parts) = self.uploads.get_mut(id) else { return error(404, "NoSuchUpload") };
        if request.call.operation == Operation::Part {
            parts.insert(request.query["partNumber"].parse().expect("a number"), request.http.body.clone());
            return response(200, "");
        }

        let parts: Vec<Vec<u8>> = self.uploads.remove(id).expect("it was there").into_values().collect();
        if request.call.operation == Operation::Abort {
            return response(204, "");
        }
        if elements(&request.http.body, "PartNumber").len() != parts.len() {
            return error(400, "InvalidPart");
        }
        if parts.iter().rev().skip(1).any(|part| part.len() < PART_BYTES) {
            return error(400, "EntityTooSmall");
        }
        self.complete.insert(request.call.key.clone(), parts.concat());
        xml("CompleteMultipartUploadResult", "<ETag>tag</ETag>")
    }

    fn list(&self, request: &S3Request) -> Response {
        let prefix = &request.call.key;
        let start_after = request.query.get("start-after").map(|key| key.trim_start_matches(PREFIX).to_owned());
        let after = request.query.get("continuation-token").or(start_after.as_ref());
        let after = after.map_or(Bound::Included(prefix), Bound::Excluded);
        let objects = self.complete.range::<String, _>((after, Bound::Unbounded));
        let mut objects = objects.take_while(|(key, _)| key.starts_with(prefix)).peekable();

        let (mut entries, mut last) = (Vec::new(), "");
        while let Some((key, bytes)) = objects.next_if(|_| entries.len() < PAGE_KEYS) {
            let folder = key[prefix.len()..].split_once('/').filter(|_| request.query.contains_key("delimiter"));
            entries.push(match folder {
                Some((name, _)) => format!("<CommonPrefixes><Prefix>{PREFIX}{prefix}{name}/</Prefix></CommonPrefixes>"),
                None => format!(
                    "<Contents><Key>{PREFIX}{key}</Key><Size>{}</Size>\
                     <LastModified>2026-01-01T00:00:00Z</LastModified></Contents>",
                    bytes.len()
                ),
            });
            entries.dedup();
            last = key;
        }
        entries.sort();
        if objects.peek().is_some() {
            entries.push(format!("<NextContinuationToken>{last}</NextContinuationToken>"));
        }
        xml("ListBucketResult", &entries.concat())
    }
}
