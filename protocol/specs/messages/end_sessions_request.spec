message EndSessionsRequest key=32018 request versions=0-0 flexible=0+
  user string 0+
