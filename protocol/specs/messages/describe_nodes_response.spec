message DescribeNodesResponse key=32000 response versions=0-0 flexible=0+
  throttle_time_ms i32 0+
  error_code i16 0+
  error_message string 0+ nullable=0+
  controller_id i32 0+ default=-1
  warnings []string 0+ tag=1
  http_port i32 0+ tag=2
  has_https bool 0+ tag=3
  stuck_flush_ms i64 0+ tag=4
  is_unoptimized bool 0+ tag=7
  nodes []DescribedNode 0+
    node_id i32 0+
    peer_address string 0+
    rack string 0+ nullable=0+
    release string 0+
    state string 0+
    mode string 0+
    is_voter bool 0+
    replicas i32 0+
    leaders i32 0+
    sole_leaders i32 0+
    log_bytes i64 0+ default=-1
    disk_bytes i64 0+ default=-1
    free_bytes i64 0+ default=-1
    refusal string 0+ tag=5
    has_stuck_disk bool 0+ tag=6
  moves []DescribedMove 0+
    topic string 0+
    partition i32 0+
    source_nodes []i32 0+
    target_nodes []i32 0+
    bytes i64 0+
    bytes_left i64 0+
    is_running bool 0+
    obstacle string 0+ nullable=0+
  unusable_replicas []DescribedReplica 0+ tag=5
    topic string 0+
    partition i32 0+
    node_id i32 0+
    state string 0+
  faults []DescribedFault 0+ tag=6
    kind string 0+
    node_id i32 0+
    receiver_id i32 0+ default=-1
  disks []DescribedDisk 0+ tag=8
    kind string 0+
    path string 0+
    total_bytes i64 0+
    used_bytes i64 0+
    free_bytes i64 0+
    time_to_full_ms i64 0+ default=-1
    needs_space bool 0+
