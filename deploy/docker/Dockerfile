# From the project's root: docker build --build-arg HEARTH_COMMIT=$(git rev-parse HEAD) -f deploy/docker/Dockerfile -t hearth .
FROM rust:1.100-bookworm AS build
RUN apt-get update && apt-get install -y --no-install-recommends npm python3 python3-pip make perl
WORKDIR /src
COPY . .
# For `hearth --version`, since .git is not copied.
ARG HEARTH_COMMIT
RUN make package PORTABLE=no

FROM debian:bookworm-slim
# The font is for reports as PDF, curl for health checks.
RUN apt-get update && apt-get install -y --no-install-recommends curl fonts-wqy-microhei && rm -r /var/lib/apt/lists
# Kubernetes needs a number to see that the user is not root. A new volume takes its folder's owner.
RUN groupadd --gid 7400 hearth && useradd --uid 7400 --gid 7400 --home-dir /var/lib/hearth hearth \
    && install -d -o hearth -g hearth -m 700 /backups /etc/hearth/keys
RUN --mount=type=bind,from=build,source=/src/target/debian,target=/package dpkg --install /package/hearth_*.deb
# Huge pages, as in deploy/systemd.
ENV _RJEM_MALLOC_CONF=thp:always,metadata_thp:auto
# A sign-in inside the container stays off the data volume.
ENV HEARTH_LOGIN=/tmp/login.toml
USER 7400:7400
VOLUME /var/lib/hearth
# A relative node.dir is in the volume.
WORKDIR /var/lib/hearth
EXPOSE 7400 7401 7402 7403
ENTRYPOINT ["hearth"]
# Mount a configuration there. A node refuses to listen beyond loopback without TLS and sign-in.
CMD ["serve", "--config", "/etc/hearth/node.toml", "--rebuild"]
