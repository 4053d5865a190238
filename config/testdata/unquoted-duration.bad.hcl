linger = 35s
