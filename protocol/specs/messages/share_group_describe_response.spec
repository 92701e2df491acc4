message ShareGroupDescribeResponse key=77 response versions=1-1 flexible=0+
  throttle_time_ms i32 0+
  groups []DescribedGroup 0+
    error_code i16 0+
    error_message string 0+ nullable=0+ default=null
    group_id string 0+
    group_state string 0+
    group_epoch i32 0+
    assignment_epoch i32 0+
    assignor_name string 0+
    members []Member 0+
      member_id string 0+
      rack_id string 0+ nullable=0+ default=null
      member_epoch i32 0+
      client_id string 0+
      client_host string 0+
      subscribed_topic_names []string 0+
      assignment Assignment 0+
    authorized_operations i32 0+ default=-2147483648
struct TopicPartitions
  topic_id uuid 0+
  topic_name string 0+
  partitions []i32 0+
struct Assignment
  topic_partitions []TopicPartitions 0+
