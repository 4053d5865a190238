# An image for compose files that were written for apache/rocketmq: it has a shell, and that image's user, directories and scripts.
# "make packages" makes the same image without Docker.
#
# docker build --build-arg GOPROXY -f deploy/rocketmq/Dockerfile -t raftmq-rocketmq .
FROM golang:1.27 AS build
ARG GOPROXY
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN sh deploy/rocketmq/rootfs.sh /out "$(go env GOARCH)" && mv /out/home/rocketmq /rocketmq
# The build has git's references, but not its objects.
RUN commit=$(GIT_OBJECT_DIRECTORY=/tmp git rev-parse --short=12 HEAD 2>/dev/null); \
    CGO_ENABLED=0 go build -trimpath -buildvcs=false -ldflags "-s -w -X github.com/raftmq/raftmq/internal/release.commit=$commit" -o /out/raftmq ./cmd/raftmq

FROM scratch
COPY --from=build /out /
COPY --from=build --chown=3000:3000 /rocketmq /home/rocketmq
USER 3000:3000
ENV ROCKETMQ_HOME=/home/rocketmq/rocketmq
ENV PATH=/home/rocketmq/rocketmq/bin:/bin
WORKDIR /home/rocketmq/rocketmq/bin
EXPOSE 9876 10909 10911 8080 8081
ENV RAFTMQ_HEALTH_DIR=/dev/shm/raftmq
HEALTHCHECK --interval=5s --start-period=1h CMD ["/raftmq", "healthcheck"]
ENTRYPOINT ["docker-entrypoint.sh"]
