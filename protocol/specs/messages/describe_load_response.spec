message DescribeLoadResponse key=32020 response versions=0-0 flexible=0+
  throttle_time_ms i32 0+
  error_code i16 0+
  samples []LoadSample 0+
    time_ms i64 0+
    records f64 0+
    bytes_in f64 0+
    bytes_out f64 0+
    produces i64 0+
    produce_us i64 0+
    connections i64 0+
    free_bytes i64 0+
  lags []LagSample 0+ tag=0
    time_ms i64 0+
    topic_id uuid 0+
    records i64 0+
    age_ms i64 0+
