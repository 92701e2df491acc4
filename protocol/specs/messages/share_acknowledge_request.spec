message ShareAcknowledgeRequest key=79 request versions=1-2 flexible=0+
  group_id string 0+ nullable=0+ default=null
  member_id string 0+ nullable=0+
  share_session_epoch i32 0+
  is_renew_ack bool 2+ default=false
  topics []AcknowledgeTopic 0+
    topic_id uuid 0+
    partitions []AcknowledgePartition 0+
      partition_index i32 0+
      acknowledgement_batches []AcknowledgementBatch 0+
        first_offset i64 0+
        last_offset i64 0+
        acknowledge_types []i8 0+
