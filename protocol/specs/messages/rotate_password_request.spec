message RotatePasswordRequest key=32024 request versions=0-0 flexible=0+
  user string 0+
  step i8 0+
  overlap_ms i64 0+
  credentials []RotatedCredential 0+
    mechanism i8 0+
    iterations i32 0+
    salt bytes 0+
    salted_password bytes 0+ secret
