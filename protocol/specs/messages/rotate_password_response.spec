message RotatePasswordResponse key=32024 response versions=0-0 flexible=0+
  throttle_time_ms i32 0+
  error_code i16 0+
  error_message string 0+ nullable=0+ default=null
  overlap_ends_ms i64 0+ default=-1
  is_in_rotation bool 0+
  salts []CurrentSalt 0+
    mechanism i8 0+
    iterations i32 0+
    salt bytes 0+
