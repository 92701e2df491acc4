record PartitionCountValue key=1010 value versions=0-0 flexible=0+
  topic_id uuid 0+
  partitions i32 0+
