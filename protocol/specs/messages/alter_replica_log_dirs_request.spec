message AlterReplicaLogDirsRequest key=34 request versions=0-2 flexible=2+
  dirs []AlterReplicaLogDir 0+
    path string 0+
    topics []AlterReplicaLogDirTopic 0+
      name string 0+
      partitions []i32 0+
