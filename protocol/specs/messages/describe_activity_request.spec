message DescribeActivityRequest key=32022 request versions=0-0 flexible=0+
  topic string 0+ nullable=0+ default=null
  user string 0+ nullable=0+ default=null
  only_rotations bool 0+ tag=0
