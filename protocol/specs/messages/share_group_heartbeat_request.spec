message ShareGroupHeartbeatRequest key=76 request versions=1-1 flexible=0+
  group_id string 0+
  member_id string 0+
  member_epoch i32 0+
  rack_id string 0+ nullable=0+ default=null
  subscribed_topic_names []string 0+ nullable=0+ default=null
  is_from_highwater bool 0+ tag=100 ignorable
