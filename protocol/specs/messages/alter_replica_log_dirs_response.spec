message AlterReplicaLogDirsResponse key=34 response versions=0-2 flexible=2+
  throttle_time_ms i32 0+
  results []AlterReplicaLogDirTopicResult 0+
    topic_name string 0+
    partitions []AlterReplicaLogDirPartitionResult 0+
      partition_index i32 0+
      error_code i16 0+
