record FailedRangeValue key=1006 value versions=0-0 flexible=0+
  last i64 0+
  attempts u32 0+
  failed_at i64 0+
  reason string 0+
  merged_records i64 0+
