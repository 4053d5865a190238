data_dir = raftmq
linger   = "35s"
