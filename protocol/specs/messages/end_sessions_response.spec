message EndSessionsResponse key=32018 response versions=0-0 flexible=0+
  throttle_time_ms i32 0+
  error_code i16 0+
  error_message string 0+ nullable=0+ default=null
  users []string 0+
