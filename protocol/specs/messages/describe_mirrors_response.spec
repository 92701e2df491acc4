message DescribeMirrorsResponse key=32012 response versions=0-0 flexible=0+
  throttle_time_ms i32 0+
  error_code i16 0+
  error_message string 0+ nullable=0+ default=null
  mirrors []DescribedMirror 0+
    name string 0+
    id uuid 0+
    source_cluster_id string 0+
    is_paused bool 0+
    settings []MirrorSetting 0+
      name string 0+
      value string 0+ nullable=0+
      is_default bool 0+
      is_secret bool 0+
    topics []MirroredTopic 0+
      name string 0+
      state string 0+
      partition_count i32 0+
      copied_ends []i64 0+
      partitions []MirroredPartition 0+
        partition i32 0+
        state string 0+
        copied_end i64 0+ default=-1
        source_end i64 0+ default=-1
        source_stable_end i64 0+ default=-1
        lag_ms i64 0+ default=-1
        copied_bytes i64 0+
        missed_offsets i64 0+
        error string 0+ nullable=0+ default=null
    findings []MirrorFinding 0+
      severity i8 0+
      kind string 0+
      name string 0+
      message string 0+
