message AlterMirrorsRequest key=32011 request versions=0-0 flexible=0+
  name string 0+
  operation i8 0+
  validate_only bool 0+
  force bool 0+
  topics []string 0+
  settings []AlteredMirrorSetting 0+
    name string 0+
    value string 0+ nullable=0+ secret
