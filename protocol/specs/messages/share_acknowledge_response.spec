message ShareAcknowledgeResponse key=79 response versions=1-2 flexible=0+
  throttle_time_ms i32 0+
  error_code i16 0+
  error_message string 0+ nullable=0+ default=null
  acquisition_lock_timeout_ms i32 2+ ignorable
  responses []ShareAcknowledgeTopicResponse 0+
    topic_id uuid 0+
    partitions []PartitionData 0+
      partition_index i32 0+
      error_code i16 0+
      error_message string 0+ nullable=0+ default=null
      current_leader LeaderIdAndEpoch 0+
        leader_id i32 0+
        leader_epoch i32 0+
  node_endpoints []NodeEndpoint 0+
    node_id i32 0+
    host string 0+
    port i32 0+
    rack string 0+ nullable=0+ default=null
