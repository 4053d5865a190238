# A broker for applications on this machine. It keeps no messages when it stops.
# For applications in other containers of this file, change --advertise to raftmq:10911 and connect to raftmq:9876 or raftmq:8081.
services:
  raftmq:
    build:
      context: ../..
      dockerfile: deploy/Dockerfile
      args: [GOPROXY]
    command: [server, --listen, 0.0.0.0, --advertise, "127.0.0.1:${BROKER_PORT:-10911}", --ephemeral]
    environment:
      RAFTMQ_SERVER_TOPICS: orders
      RAFTMQ_SERVER_GROUPS: billing
    ports:
      - "127.0.0.1:${NAMESRV_PORT:-9876}:9876"
      - "127.0.0.1:${BROKER_PORT:-10911}:10911"
      - "127.0.0.1:${GRPC_PORT:-8081}:8081"
