message DescribeMirrorsRequest key=32012 request versions=0-0 flexible=0+
  name string 0+ nullable=0+ default=null
  include_partitions bool 0+
