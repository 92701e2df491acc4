message DescribeRemoteStorageRequest key=32008 request versions=0-0 flexible=0+
  topics []string 0+ nullable=0+ default=null
  include_bucket bool 0+
