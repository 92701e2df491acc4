message RestoreBackupRequest key=32009 request versions=0-0 flexible=0+
  operation i8 0+
  validate_only bool 0+
  bucket string 0+
  cluster_id uuid 0+
  topic string 0+
  topic_id uuid 0+
  new_name string 0+
