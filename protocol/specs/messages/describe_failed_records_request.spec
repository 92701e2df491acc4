message DescribeFailedRecordsRequest key=32021 request versions=0-0 flexible=0+
  group_id string 0+
  max_bytes i32 0+
