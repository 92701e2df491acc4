message AlterNodesRequest key=32001 request versions=0-0 flexible=0+
  operation i8 0+
  node_id i32 0+ default=-1
  peer_address string 0+
  validate_only bool 0+
