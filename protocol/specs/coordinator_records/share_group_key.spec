record ShareGroupKey key=1002 key versions=0-0 flexible=none
  group_id string 0
