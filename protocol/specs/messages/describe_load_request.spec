message DescribeLoadRequest key=32020 request versions=0-0 flexible=0+
  since_ms i64 0+
