message AlterSubscriptionsRequest key=32006 request versions=0-0 flexible=0+
  name string 0+
  operation i8 0+
  validate_only bool 0+
  settings []AlteredSetting 0+
    name string 0+
    value string 0+ nullable=0+ secret
