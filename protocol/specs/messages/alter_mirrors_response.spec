message AlterMirrorsResponse key=32011 response versions=0-0 flexible=0+
  throttle_time_ms i32 0+
  error_code i16 0+
  error_message string 0+ nullable=0+ default=null
  source_cluster_id string 0+
  changed []string 0+
  findings []AlterFinding 0+
    severity i8 0+
    kind string 0+
    name string 0+
    message string 0+
  topics []PlannedTopic 0+
    name string 0+
    partitions i32 0+
    records i64 0+ default=-1
    bytes i64 0+ default=-1
  groups i32 0+ default=-1
  acls i32 0+ default=-1
  quotas i32 0+ default=-1
  schemas i32 0+ default=-1
  free_bytes i64 0+ default=-1
  ends []PartitionEnd 0+
    topic string 0+
    partition i32 0+
    copied_end i64 0+ default=-1
    source_end i64 0+ default=-1
    obstacle string 0+ nullable=0+ default=null
