record ShareTopicKey key=1004 key versions=0-0 flexible=none
  group_id string 0
  topic_id uuid 0
