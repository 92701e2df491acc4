message RestoreBackupRequest key=32009 request versions=0-0 flexible=0+
  operation i8 0+
  validate_only bool 0+
  bucket string 0+
  cluster_id uuid 0+
  topic string 0+
  topic_id uuid 0+
  new_name string 0+
  time_ms i64 0+ tag=0 default=-1
  history i64 0+ tag=1 default=-1
  skips_schemas bool 0+ tag=2
