message DescribeIdentityResponse key=32017 response versions=0-0 flexible=0+
  throttle_time_ms i32 0+
  principal string 0+
  name string 0+ nullable=0+ default=null
  groups []string 0+
  has_all_groups bool 0+
  may_do_everything bool 0+
  acls []OwnAcl 0+
    resource_type i8 0+
    resource_name string 0+
    pattern_type i8 0+
    principal string 0+
    host string 0+
    operation i8 0+
    permission_type i8 0+
