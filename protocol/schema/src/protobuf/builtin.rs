//! The files that a schema may import without a reference, since clients do not register them.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use prost::Message;
use prost_reflect::DescriptorPool;

use super::descriptor::{self, File};
use super::source;

/// The built-in `.proto` files, by import path.
pub(super) static FILES: LazyLock<BTreeMap<String, File>> = LazyLock::new(|| {
    let mut files = BTreeMap::new();
    for file in DescriptorPool::global().files().filter(|file| is_well_known(file.name())) {
        let decoded = File::decode(file.encode_to_vec().as_slice()).expect("the library's descriptors decode");
        files.insert(file.name().to_owned(), decoded);
    }
    for section in include_str!("builtin.txt").split("\n== ").skip(1) {
        let (path, text) = section.split_once('\n').expect("a text follows the path");
        let (file, _) = source::read(&format!("syntax = \"proto3\";{text}")).expect("the built-in files parse");
        files.insert(path.to_owned(), file);
    }
    files
});

/// Whether the path is in the folder of Protobuf's own types.
pub(super) fn is_well_known(path: &str) -> bool {
    path.starts_with("google/protobuf/")
}

/// Returns whether a message of `file` is one of Protobuf's well-known types, or an exact copy of one. A client
/// registers such a copy as its schema if its records have that type.
pub(super) fn has_message(file: &File, message: &descriptor::Message) -> bool {
    if file.package != "google.protobuf" {
        return false;
    }
    let mut alike =
        FILES.values().filter(|known| known.package == file.package && known.is_proto3() == file.is_proto3());
    alike.any(|known| known.messages.contains(message))
}
