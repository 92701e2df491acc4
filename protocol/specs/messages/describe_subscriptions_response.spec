message DescribeSubscriptionsResponse key=32007 response versions=0-0 flexible=0+
  throttle_time_ms i32 0+
  error_code i16 0+
  error_message string 0+ nullable=0+ default=null
  subscriptions []DescribedSubscription 0+
    name string 0+
    error_code i16 0+
    error_message string 0+ nullable=0+ default=null
    id uuid 0+
    owner string 0+
    is_paused bool 0+
    settings []DescribedSetting 0+
      name string 0+
      value string 0+ nullable=0+
      is_default bool 0+
      is_secret bool 0+
    partitions []DescribedDelivery 0+
      topic string 0+
      partition i32 0+
      state string 0+
      since_ms i64 0+
      in_flight i32 0+
      last_error string 0+ nullable=0+ default=null
      last_error_ms i64 0+ default=-1
    is_paused_by_deletion bool 0+ tag=0
  lists_dependents bool 0+ tag=0
  dependents []DescribedDependent 0+ tag=1
    owner string 0+
    group string 0+
    is_subscription bool 0+
