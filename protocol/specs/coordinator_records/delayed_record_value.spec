record DelayedRecordValue key=1001 value versions=0-0 flexible=0+
  attempts u32 0+
  not_before i64 0+
