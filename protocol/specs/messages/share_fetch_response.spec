message ShareFetchResponse key=78 response versions=1-2 flexible=0+
  throttle_time_ms i32 0+
  error_code i16 0+
  error_message string 0+ nullable=0+ default=null
  acquisition_lock_timeout_ms i32 1+
  responses []ShareFetchableTopicResponse 0+
    topic_id uuid 0+
    partitions []PartitionData 0+
      partition_index i32 0+
      error_code i16 0+
      error_message string 0+ nullable=0+ default=null
      acknowledge_error_code i16 0+
      acknowledge_error_message string 0+ nullable=0+ default=null
      current_leader LeaderIdAndEpoch 0+
        leader_id i32 0+
        leader_epoch i32 0+
      records records 0+ nullable=0-0
      acquired_records []AcquiredRecords 0+
        first_offset i64 0+
        last_offset i64 0+
        delivery_count i16 0+
  node_endpoints []NodeEndpoint 0+
    node_id i32 0+
    host string 0+
    port i32 0+
    rack string 0+ nullable=0+ default=null
