message DescribeEventsResponse key=32002 response versions=0-0 flexible=0+
  throttle_time_ms i32 0+
  error_code i16 0+
  error_message string 0+ nullable=0+
  events []DescribedEvent 0+
    sequence i64 0+
    timestamp_ms i64 0+
    level string 0+
    message string 0+
    fields []EventField 0+
      name string 0+
      value string 0+
