record FailedRangeKey key=1006 key versions=0-0 flexible=none
  group_id string 0
  topic_id uuid 0
  partition i32 0
  generation_term i32 0
  generation_offset i64 0
  first i64 0
