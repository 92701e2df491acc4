record QueueValue key=1000 value versions=0-0 flexible=0+
  generation_term i32 0+
  generation_offset i64 0+
  fence_term i32 0+
  fence_sequence i64 0+
  end i64 0+
  leader_epoch i32 0+
  unfinished []UnfinishedRange 0+
    first i64 0+
    last i64 0+
    attempts u32 0+
    not_before i64 0+
    dead_reason string 0+ nullable=0+ default=null
