# One image for all services of the cluster. The context is the root of the repository.
ARG GO_IMAGE=golang:1.27.3
ARG BASE_IMAGE=scratch

FROM ${GO_IMAGE} AS build
ARG GOPROXY
WORKDIR /src
COPY go.mod go.sum ./
COPY client client
RUN go mod edit -replace hangar.example/hangar.git/client=./client && go mod download
COPY internal internal
COPY shared shared
COPY services services
# Without VERSION, the version is that of deploy/packages/describe.sh for a tree without git.
ARG VERSION
RUN VERSION=${VERSION:-$(sed -n 's/^const Release = "\(.*\)"$/\1-dev/p' internal/lifecycle/version.go)}; \
    mkdir -p /out/data && CGO_ENABLED=0 go build -trimpath -ldflags "-s -w -X main.version=$VERSION" -o /out/bin/ \
    ./services/standalone/cmd/hangar ./services/gateway/cmd/gateway ./services/meta/cmd/meta \
    ./services/blocks/cmd/blocks ./services/admin/cmd/admin
# On a host without Go, cluster.sh copies /hangar out of this stage.
ARG HOST_OS=linux
RUN if [ "$HOST_OS" = linux ]; then ln /out/bin/hangar /hangar; else GOOS=$HOST_OS CGO_ENABLED=0 go build -o /hangar ./services/standalone/cmd/hangar; fi

# make up also builds this stage alone, from binaries that were compiled on the host.
FROM ${BASE_IMAGE}
ARG UID=65532
COPY --from=build --chown=${UID}:${UID} /out/data/ /data/
COPY --from=build /out/bin/ /
WORKDIR /
USER ${UID}:${UID}
ENTRYPOINT ["/hangar"]
