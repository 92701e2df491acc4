record ShareTopicValue key=1004 value versions=0-0 flexible=0+
  generation_term i32 0+
  generation_offset i64 0+
  partitions i32 0+
  image_term i32 0+
  image_index i64 0+
