message DescribeLoadRequest key=32020 request versions=0-0 flexible=0+
  since_ms i64 0+
  group string 0+ nullable=0+ tag=0 default=null
