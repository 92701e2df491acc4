message SettleRecordsRequest key=32005 request versions=0-0 flexible=0+
  group_id string 0+
  records []RecordToSettle 0+
    topic_id uuid 0+
    partition i32 0+
    offset i64 0+
    lock bytes 0+
    outcome i8 0+
    duration_ms i64 0+ default=-1
    reason string 0+
    last_offset i64 0+ tag=0
