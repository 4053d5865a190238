# An image for compose files that were written for apache/rocketmq: it has a shell, and that image's user, directories and scripts.
#
# docker build -f deploy/rocketmq/Dockerfile -t raftmq-rocketmq .
FROM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -ldflags "-s -w" -o /out/raftmq ./cmd/raftmq && sh deploy/rocketmq/install.sh /out/home /usr/local/bin/raftmq

FROM debian:stable-slim
RUN groupadd -g 3000 rocketmq && useradd -m -u 3000 -g 3000 -s /bin/bash rocketmq && chmod 755 /home/rocketmq
COPY --from=build /out/raftmq /usr/local/bin/raftmq
COPY --from=build --chown=3000:3000 /out/home /home/rocketmq
USER rocketmq
ENV ROCKETMQ_HOME=/home/rocketmq/rocketmq
ENV PATH=/home/rocketmq/rocketmq/bin:$PATH
WORKDIR /home/rocketmq/rocketmq/bin
EXPOSE 9876 10909 10911 8080 8081
ENTRYPOINT ["docker-entrypoint.sh"]
