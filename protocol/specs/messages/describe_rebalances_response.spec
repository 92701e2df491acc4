message DescribeRebalancesResponse key=32023 response versions=0-0 flexible=0+
  throttle_time_ms i32 0+
  error_code i16 0+
  now_ms i64 0+
  since_ms i64 0+
  rebalances []DescribedRebalance 0+
    started_ms i64 0+
    duration_ms i64 0+ default=-1
    omitted_causes i32 0+
    causes []DescribedCause 0+
      kind i8 0+
      time_ms i64 0+
      member_id string 0+
      instance_id string 0+
      client_id string 0+
      client_host string 0+
      rebalance_timeout_ms i32 0+
      reason string 0+
