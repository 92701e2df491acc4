message RestoreBackupResponse key=32009 response versions=0-0 flexible=0+
  throttle_time_ms i32 0+
  error_code i16 0+
  error_message string 0+ nullable=0+ default=null
  bucket string 0+
  backups []BackedUpCluster 0+
    cluster_id uuid 0+
    state string 0+
    saved_at_ms i64 0+ default=-1
    taken_over_by uuid 0+
    topics i32 0+
    groups i32 0+
    earliest_ms i64 0+ tag=0 default=-1
    histories []KeptHistory 0+ tag=1
      number i64 0+
      saved_at_ms i64 0+ default=-1
      topics []string 0+
    pinned_by []uuid 0+ tag=2
  topics []BackedUpTopic 0+
    cluster_id uuid 0+
    topic_id uuid 0+
    name string 0+
    is_deleted bool 0+
    partitions i32 0+
    bytes i64 0+ default=-1
    saved_at_ms i64 0+ default=-1
    earliest_ms i64 0+ tag=0 default=-1
  warnings []RestoreWarning 0+
    kind string 0+
    message string 0+
    subjects []string 0+
  ends []BackedUpEnd 0+ tag=0
    partition i32 0+
    end_offset i64 0+
    is_whole bool 0+
