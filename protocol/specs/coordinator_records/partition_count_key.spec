record PartitionCountKey key=1010 key versions=0-0 flexible=none
  group_id string 0
  topic string 0
