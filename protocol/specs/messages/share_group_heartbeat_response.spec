message ShareGroupHeartbeatResponse key=76 response versions=1-1 flexible=0+
  throttle_time_ms i32 0+
  error_code i16 0+
  error_message string 0+ nullable=0+ default=null
  member_id string 0+ nullable=0+ default=null
  member_epoch i32 0+
  heartbeat_interval_ms i32 0+
  assignment Assignment 0+ nullable=0+ default=null
    topic_partitions []TopicPartitions 0+
struct TopicPartitions
  topic_id uuid 0+
  partitions []i32 0+
