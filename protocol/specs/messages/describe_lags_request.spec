message DescribeLagsRequest key=32003 request versions=0-0 flexible=0+
  offsets []LagOffset 0+
    topic string 0+
    partition i32 0+
    offset i64 0+
  share_group string 0+ tag=0
  wants_depths bool 0+ tag=1
