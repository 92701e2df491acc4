message DescribeActivityResponse key=32022 response versions=0-0 flexible=0+
  throttle_time_ms i32 0+
  error_code i16 0+
  clients []ReportedClient 0+
    client ReportedName 0+
    software string 0+
    topic string 0+
    usage ReportedUsage 0+
  others ReportedUsage 0+
  topics []ReportedTopic 0+
    topic string 0+
    usage ReportedUsage 0+
  partitions []ReportedPartition 0+
    topic string 0+
    partition i32 0+
    usage ReportedUsage 0+
  problems []ReportedProblem 0+
    client ReportedName 0+
    api string 0+
    code i16 0+
    topic string 0+
    quota string 0+
    is_lasting bool 0+
    count i64 0+
    throttled_ms i64 0+
    idle_ms i64 0+
  rotations []ReportedRotation 0+ tag=0
    user string 0+
    started_ms i64 0+
    ends_ms i64 0+
    has_restarted bool 0+
    clients []ReportedPasswordUse 0+
      is_new bool 0+
      client_id string 0+
      address string 0+
      connections i32 0+
      last_login_ms i64 0+ default=-1
struct ReportedName
  user string 0+
  client_id string 0+
  address string 0+
struct ReportedUsage
  weight i64 0+
  bytes_in_per_second f64 0+
  bytes_out_per_second f64 0+
  requests_per_second f64 0+
  bytes_in i64 0+
  bytes_out i64 0+
  requests i64 0+
  errors i64 0+
  throttled_ms i64 0+
