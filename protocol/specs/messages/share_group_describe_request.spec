message ShareGroupDescribeRequest key=77 request versions=1-1 flexible=0+
  group_ids []string 0+
  include_authorized_operations bool 0+
