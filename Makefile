# The commands of the README, and what they are made of.

.PHONY: build dev test changed stress essential checks ci campaign generate packages docs console

build:
	CGO_ENABLED=0 go build -trimpath -o raftmq ./cmd/raftmq

dev: build
	./raftmq dev up --nodes 3

# See docs/internals/testing.md. .ci/run runs "test" and "essential". "ci" is "test" and then all "checks".
# STAGES="lint sim" runs only those stages.
# "changed" checks what your change can affect, and "stress" repeats its tests. BASE names the commit to compare with.
# "campaign" samples mutants, seeds and fail-overs for at most 90 minutes, unless FULL=1, and resumes where it stopped.
test changed stress essential checks ci campaign:
	@CGO_ENABLED=0 go run -trimpath -buildvcs=false ./test/stages $@ $(STAGES)

# Reference pages, tables, dashboards and the console, from the code.
generate:
	scripts/generate.sh

# Archives, .deb, .rpm, image, chart and checksums in dist/, see docs/internals/releasing.md.
# VERSION=0.9.1 gives them another version than that of the source, ARCH=amd64 leaves the other architecture out.
# DESKTOP= leaves out the archives for macOS and Windows.
# ROCKETMQ_IMAGE= leaves out the image for RocketMQ's compose files. It is made if debian-archive-keyring is installed.
# The Go of deploy/pack/go-version builds them, unless GOTOOLCHAIN names another, such as "local".
TOOLCHAIN = $(patsubst auto,go$(shell cat deploy/pack/go-version),$(shell go env GOTOOLCHAIN))
ROCKETMQ_IMAGE ?= $(wildcard /usr/share/keyrings/debian-archive-keyring.gpg)
ARCH = amd64 arm64
DESKTOP = darwin/amd64 darwin/arm64 windows/amd64
packages:
	GOTOOLCHAIN=$(TOOLCHAIN) go run -C deploy/pack . -version "$(VERSION)" -arch "$(ARCH)" -desktop "$(DESKTOP)" $(if $(ROCKETMQ_IMAGE),-rocketmq-image) -out "$(CURDIR)/dist"

# The manual as a searchable site in dist/site. Needs Python.
docs:
	scripts/site/build.sh

# The pages of the console, from their sources. What is made is part of the repository, so that only who changes them needs Node.
console:
	cd console/web && npm ci --no-audit --no-fund && npm run types && npm run build
