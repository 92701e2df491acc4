message DescribeFailedRecordsResponse key=32021 response versions=0-0 flexible=0+
  throttle_time_ms i32 0+
  error_code i16 0+
  error_message string 0+ nullable=0+ default=null
  ranges []DescribedFailedRange 0+
    group_id string 0+
    topic string 0+
    topic_id uuid 0+
    partition i32 0+
    leader_epoch i32 0+
    first_offset i64 0+
    last_offset i64 0+
    attempts u32 0+
    failed_at i64 0+
    reason string 0+
    merged_records i64 0+
    is_blocking bool 0+
