message ShareFetchRequest key=78 request versions=1-2 flexible=0+
  group_id string 0+ nullable=0+ default=null
  member_id string 0+ nullable=0+
  share_session_epoch i32 0+
  max_wait_ms i32 0+
  min_bytes i32 0+
  max_bytes i32 0+ default=2147483647
  max_records i32 1+
  batch_size i32 1+
  share_acquire_mode i8 2+ ignorable default=0
  is_renew_ack bool 2+ default=false
  topics []FetchTopic 0+
    topic_id uuid 0+
    partitions []FetchPartition 0+
      partition_index i32 0+
      acknowledgement_batches []AcknowledgementBatch 0+
        first_offset i64 0+
        last_offset i64 0+
        acknowledge_types []i8 0+
  forgotten_topics_data []ForgottenTopic 0+
    topic_id uuid 0+
    partitions []i32 0+
