message DescribeIdentityRequest key=32017 request versions=0-0 flexible=0+
  with_rights bool 0+
