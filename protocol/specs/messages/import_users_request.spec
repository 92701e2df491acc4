message ImportUsersRequest key=32010 request versions=0-0 flexible=0+
  replace bool 0+
  validate_only bool 0+
  users []ImportedUser 0+
    name string 0+
    credentials []ImportedCredential 0+
      mechanism i8 0+
      iterations i32 0+
      salt bytes 0+ secret
      stored_key bytes 0+ secret
      server_key bytes 0+ secret
