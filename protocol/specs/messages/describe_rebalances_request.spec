message DescribeRebalancesRequest key=32023 request versions=0-0 flexible=0+
  group_id string 0+
