message AlterNodesResponse key=32001 response versions=0-0 flexible=0+
  throttle_time_ms i32 0+
  error_code i16 0+
  error_message string 0+ nullable=0+
  moves []PlannedMove 0+
    topic string 0+
    partition i32 0+
    source_nodes []i32 0+
    target_nodes []i32 0+
    bytes i64 0+
