message AlterNodesRequest key=32001 request versions=0-0 flexible=0+
  operation i8 0+
  node_id i32 0+ default=-1
  peer_address string 0+
  validate_only bool 0+
  partitions []NamedPartition 0+ tag=0
    topic string 0+
    partition i32 0+
