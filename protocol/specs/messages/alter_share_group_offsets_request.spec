message AlterShareGroupOffsetsRequest key=91 request versions=0-0 flexible=0+
  group_id string 0+
  topics []AlterShareGroupOffsetsRequestTopic 0+
    topic_name string 0+
    partitions []AlterShareGroupOffsetsRequestPartition 0+
      partition_index i32 0+
      start_offset i64 0+
  is_from_highwater bool 0+ tag=100 ignorable
