message DescribeEventsRequest key=32002 request versions=0-0 flexible=0+
  since_ms i64 0+
  after_sequence i64 0+ default=-1
  max_events i32 0+
