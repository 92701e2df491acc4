message DescribeSubscriptionsRequest key=32007 request versions=0-0 flexible=0+
  names []string 0+ nullable=0+ default=null
  include_partitions bool 0+
  include_dependents bool 0+ tag=0
