record ShareMemberValue key=1003 value versions=0-0 flexible=0+
  rack_id string 0+ nullable=0+
  client_id string 0+
  client_host string 0+
  subscribed_topic_names []string 0+
  epoch i32 0+
  previous_epoch i32 0+
  assignment []AssignedTopic 0+
    topic_id uuid 0+
    partitions []i32 0+
