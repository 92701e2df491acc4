record ShareGroupValue key=1002 value versions=0-0 flexible=0+
  generation_term i32 0+
  generation_offset i64 0+
  origin i32 0+
  subscription_id uuid 0+
  image_term i32 0+
  image_index i64 0+
  epoch i32 0+
  metadata_hash i64 0+
  assignment_epoch i32 0+
  assignment_timestamp i64 0+
