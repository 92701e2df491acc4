message DescribeSizesResponse key=32019 response versions=0-0 flexible=0+
  throttle_time_ms i32 0+
  topics []SizedTopic 0+
    name string 0+
    partitions []SizedPartition 0+
      index i32 0+
      bytes i64 0+
