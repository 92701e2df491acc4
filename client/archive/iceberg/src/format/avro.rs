//! Avro's container files. Their records are JSON here, as `highwater-schema` decodes and encodes them.
//!
//! ```text
//! "Obj" 1, a map of bytes with the schema and the codec, a marker of 16 bytes
//! for each block: the number of records, the length, the compressed records, the marker
//! ```

use std::collections::HashMap;
use std::io::Write;

use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;
use highwater_schema::avro_long::{self, LongError};
use highwater_schema::{Checks, Format, Schema};
use serde_json::{Value, json};
use uuid::Uuid;

use super::{decompress, too_large};
use crate::limits::METADATA_BYTES;

const MAGIC: &[u8] = b"Obj\x01";
const BLOCK_BYTES: usize = 64 * 1024;

/// The schema of a kind of file, whose fields have Iceberg's `field-id`.
pub(crate) struct Layout {
    text: String,
    codec: Schema,
    names: HashMap<i64, String>,
}

impl Layout {
    pub(crate) fn new(mut schema: Value) -> Self {
        let text = schema.to_string();
        let mut names = HashMap::new();
        normalize(&mut schema, &mut names);
        Self { text, codec: parse(&schema).expect("our own schema is valid"), names }
    }

    pub(crate) fn write(&self, properties: &[(&str, &str)], records: &[String]) -> Result<Vec<u8>, String> {
        let marker = Uuid::new_v4().into_bytes();
        let mut file = MAGIC.to_vec();
        put_long(&mut file, properties.len() + 2);
        for (key, value) in [("avro.schema", self.text.as_str()), ("avro.codec", "deflate")].iter().chain(properties) {
            put_bytes(&mut file, key.as_bytes());
            put_bytes(&mut file, value.as_bytes());
        }
        put_long(&mut file, 0);
        file.extend(marker);

        let mut block = Vec::new();
        let mut count = 0;
        for (index, record) in records.iter().enumerate() {
            self.codec.encode(record, None, &mut block).map_err(|error| error.to_string())?;
            count += 1;
            if block.len() >= BLOCK_BYTES || index + 1 == records.len() {
                put_long(&mut file, count);
                put_bytes(&mut file, &deflate(&block));
                file.extend(marker);
                count = 0;
                block.clear();
            }
        }
        Ok(file)
    }

    /// Returns each block as a JSON array. Its fields have the names of this layout, whatever their writer called them.
    pub(crate) fn read(&self, file: &[u8]) -> Result<Vec<Vec<u8>>, String> {
        let mut input = file.strip_prefix(MAGIC).ok_or("it is no Avro file")?;
        let header = take_header(&mut input)?;
        let marker = take(&mut input, 16)?;
        let schema = header.get(b"avro.schema".as_slice()).ok_or("it has no schema")?;
        let mut schema = serde_json::from_slice(schema).map_err(|error| error.to_string())?;
        normalize(&mut schema, &mut self.names.clone());
        let array = parse(&json!({"type": "array", "items": schema}))?;
        let codec = header.get(b"avro.codec".as_slice()).copied().unwrap_or(b"null");

        let mut blocks = Vec::new();
        let mut bytes = 0;
        while !input.is_empty() {
            // With its count before it and a zero after it, a block is an array.
            let count = take_length(&mut input)?;
            let mut payload = Vec::new();
            put_long(&mut payload, count);
            payload.extend(decompress_block(codec, take_bytes(&mut input)?)?);
            if count > 0 {
                payload.push(0);
            }
            if take(&mut input, 16)? != marker {
                return Err("a block is damaged".to_owned());
            }

            let mut json = Vec::new();
            array.decode(&payload, &mut json).map_err(|error| error.to_string())?;
            bytes += json.len();
            if bytes > METADATA_BYTES {
                return Err(too_large());
            }
            blocks.push(json);
        }
        Ok(blocks)
    }
}

/// Gives each field the name that its id has in `names`, or adds it there. Drops logical types, so that a date is a number.
fn normalize(schema: &mut Value, names: &mut HashMap<i64, String>) {
    match schema {
        Value::Array(parts) => parts.iter_mut().for_each(|part| normalize(part, names)),
        Value::Object(object) => {
            object.remove("logicalType");
            if let Some(id) = object.get("field-id").and_then(Value::as_i64)
                && let Some(Value::String(name)) = object.get_mut("name")
            {
                *name = names.entry(id).or_insert_with(|| name.clone()).clone();
            }
            object.values_mut().for_each(|part| normalize(part, names));
        }
        _ => {}
    }
}

fn parse(schema: &Value) -> Result<Schema, String> {
    Schema::parse(Format::Avro, &schema.to_string(), &[], Checks::Syntax).map_err(|error| error.to_string())
}

fn deflate(block: &[u8]) -> Vec<u8> {
    let mut encoder = DeflateEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(block).and_then(|()| encoder.finish()).expect("a Vec takes all bytes")
}

fn decompress_block(codec: &[u8], block: &[u8]) -> Result<Vec<u8>, String> {
    match codec {
        b"null" => Ok(block.to_vec()),
        b"deflate" => decompress(&mut DeflateDecoder::new(block)),
        b"zstandard" => decompress(&mut zstd::Decoder::with_buffer(block).map_err(|error| error.to_string())?),
        b"snappy" => {
            let (block, crc) = block.split_last_chunk().ok_or_else(ends_early)?;
            if snap::raw::decompress_len(block).is_ok_and(|length| length > METADATA_BYTES) {
                return Err(too_large());
            }
            let bytes = snap::raw::Decoder::new().decompress_vec(block).map_err(|error| error.to_string())?;
            if crc32fast::hash(&bytes).to_be_bytes() != *crc {
                return Err("a block is damaged".to_owned());
            }
            Ok(bytes)
        }
        _ => Err(format!("its codec {:.40} is none of deflate, zstandard and snappy", String::from_utf8_lossy(codec))),
    }
}

fn take_header<'a>(input: &mut &'a [u8]) -> Result<HashMap<&'a [u8], &'a [u8]>, String> {
    let mut header = HashMap::new();
    loop {
        let count = take_long(input)?;
        match count {
            0 => return Ok(header),
            // A negative count is followed by the size of its entries.
            ..0 => drop(take_long(input)?),
            1.. => {}
        }
        for _ in 0..count.unsigned_abs() {
            header.insert(take_bytes(input)?, take_bytes(input)?);
        }
    }
}

fn take<'a>(input: &mut &'a [u8], length: usize) -> Result<&'a [u8], String> {
    input.split_off(..length).ok_or_else(ends_early)
}

fn take_bytes<'a>(input: &mut &'a [u8]) -> Result<&'a [u8], String> {
    let length = take_length(input)?;
    take(input, length)
}

fn take_length(input: &mut &[u8]) -> Result<usize, String> {
    take_long(input)?.try_into().map_err(|_| "a length is negative".to_owned())
}

fn take_long(input: &mut &[u8]) -> Result<i64, String> {
    avro_long::take_long(input).map_err(|error| match error {
        LongError::EndsEarly => ends_early(),
        LongError::TooLarge => "a number is too long".to_owned(),
    })
}

fn ends_early() -> String {
    "it ends early".to_owned()
}

fn put_bytes(file: &mut Vec<u8>, bytes: &[u8]) {
    put_long(file, bytes.len());
    file.extend(bytes);
}

fn put_long(file: &mut Vec<u8>, number: usize) {
    avro_long::put_long(number as i64, file);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn layout(name: &str, kind: Value) -> Layout {
        Layout::new(json!({"type": "record", "name": "r", "fields": [{"name": name, "type": kind, "field-id": 7}]}))
    }

    /// Returns a file of another writer, which has its own name for the field and takes it for a date.
    fn foreign_file(codec: &str, block: &[u8]) -> Vec<u8> {
        let mut file = MAGIC.to_vec();
        put_long(&mut file, 2);
        let schema = layout("theirs", json!({"type": "int", "logicalType": "date"})).text;
        ["avro.codec", codec, "avro.schema", &schema].iter().for_each(|text| put_bytes(&mut file, text.as_bytes()));
        file.extend([0; 17]);
        put_long(&mut file, 2);
        put_bytes(&mut file, block);
        file.extend([0; 16]);
        file
    }

    #[test]
    fn fields_are_found_by_id_in_each_codec() {
        let records = [2, 4];
        let mut snappy = snap::raw::Encoder::new().compress_vec(&records).unwrap();
        snappy.extend(crc32fast::hash(&records).to_be_bytes());
        let zstd = zstd::bulk::compress(&records, 1).unwrap();
        let ours = layout("ours", json!("int"));
        for (codec, block) in
            [("null", records.to_vec()), ("deflate", deflate(&records)), ("snappy", snappy), ("zstandard", zstd)]
        {
            assert_eq!(ours.read(&foreign_file(codec, &block)).unwrap(), [br#"[{"ours":1},{"ours":2}]"#], "{codec}");
        }
        assert!(ours.read(&foreign_file("xz", &records)).unwrap_err().contains("codec xz"));
    }

    #[test]
    fn a_cut_file_has_no_records() {
        let layout = layout("number", json!("int"));
        let file = layout.write(&[], &[r#"{"number":1}"#.to_owned()]).unwrap();
        assert_eq!(layout.read(&file).unwrap().len(), 1);
        for length in 0..file.len() {
            assert_eq!(layout.read(&file[..length]).unwrap_or_default().len(), 0, "{length}");
        }
    }

    #[test]
    fn many_records_take_several_blocks() {
        let layout = layout("text", json!("string"));
        let records = vec![json!({"text": "a".repeat(BLOCK_BYTES / 2)}).to_string(); 3];
        let blocks = layout.read(&layout.write(&[], &records).unwrap()).unwrap();
        let counts = blocks.iter().map(|block| serde_json::from_slice::<Vec<Value>>(block).unwrap().len());
        assert_eq!(Vec::from_iter(counts), [2, 1]);
    }
}
