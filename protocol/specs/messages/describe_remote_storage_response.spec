message DescribeRemoteStorageResponse key=32008 response versions=0-0 flexible=0+
  throttle_time_ms i32 0+
  error_code i16 0+
  error_message string 0+ nullable=0+ default=null
  bucket DescribedBucket 0+ nullable=0+ default=null
    url string 0+ nullable=0+ default=null
    is_needed bool 0+
    has_feature_level bool 0+
    uptime_ms i64 0+
    problem string 0+ nullable=0+ default=null
    ownership string 0+
    owner_cluster_id uuid 0+
    foreign_origins []uuid 0+
    is_restoring bool 0+
    backup_interval_ms i64 0+ default=-1
    backup_age_ms i64 0+ default=-1
    led_ms i64 0+ default=-1
    backup_failure string 0+ nullable=0+ default=null
    read_failure string 0+ nullable=0+ default=null
    read_failure_age_ms i64 0+ default=-1
  topics []RemoteTopic 0+
    name string 0+
    error_code i16 0+
    is_tiered bool 0+
    is_copy_disabled bool 0+
    backup_interval_ms i64 0+ default=-1
    partitions []RemotePartition 0+
      partition i32 0+
      local_bytes i64 0+
      local_start_offset i64 0+
      remote_bytes i64 0+
      remote_end_offset i64 0+ default=-1
      objects i32 0+
      waiting_bytes i64 0+
      waiting_ms i64 0+ default=-1
      is_restoring bool 0+
      backup_age_ms i64 0+ default=-1
      led_ms i64 0+ default=-1
      failure string 0+ nullable=0+ default=null
