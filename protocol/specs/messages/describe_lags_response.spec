message DescribeLagsResponse key=32003 response versions=0-0 flexible=0+
  throttle_time_ms i32 0+
  error_code i16 0+
  error_message string 0+ nullable=0+
  lags []DescribedLag 0+
    error_code i16 0+
    records i64 0+ default=-1
  delayed []DelayedRecords 0+ tag=0
    topic string 0+
    partition i32 0+
    records i64 0+
    first_offset i64 0+ tag=0
  is_http_queue bool 0+ tag=1
  has_safe_defaults bool 0+ tag=2
  depths []QueueDepth 0+ tag=3
    topic string 0+
    partition i32 0+
    records i64 0+
