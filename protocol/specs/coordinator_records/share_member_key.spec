record ShareMemberKey key=1003 key versions=0-0 flexible=none
  group_id string 0
  member_id string 0
